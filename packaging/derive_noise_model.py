"""Converts DeepFilterNet2 into the layers that the web client runs for strong noise suppression.

    pip download --no-deps --ignore-requires-python deepfilternet==0.2.4
    python packaging/derive_noise_model.py DeepFilterNet-0.2.4-py3-none-any.whl

That wheel is its authors' own, under the MIT license. The result is the same on every run.
`hearth/web/src/voice/suppression/layers.ts` reads it.
"""

import hashlib
import io
import json
import math
import pickle
import struct
import sys
import zipfile
from array import array
from collections import OrderedDict
from dataclasses import dataclass, replace
from operator import mul
from pathlib import Path
from typing import Any

WHEEL_SHA256 = "e79e34514dabd35bbe1f99e919c24c8e6f69c37cc530420c174ec871918f5deb"
CHECKPOINT = "pretrained_models/DeepFilterNet2/checkpoints/model_96.ckpt.best"
TARGET = Path(__file__).parents[1] / "hearth/web/src/voice/suppression/deepfilternet2.bin"
CHANNELS = 64
BLOCK_OUTPUTS = 16
"""The kernel computes this many outputs at once."""
BATCH_NORM_EPSILON = 1e-5

Matrix = list[list[float]]


@dataclass(frozen=True)
class Tensor:
    values: "array[float]"
    offset: int
    shape: tuple[int, ...]
    strides: tuple[int, ...]

    def at(self, *index: int) -> float:
        return self.values[self.offset + sum(map(mul, index, self.strides))]

    def vector(self) -> list[float]:
        return [self.at(index) for index in range(self.shape[0])]

    def matrix(self) -> Matrix:
        rows, columns = self.shape[:2]
        return [[self.at(row, column) for column in range(columns)] for row in range(rows)]


class CheckpointReader(pickle.Unpickler):
    """Reads PyTorch's format without PyTorch, and without running any code of the file."""

    def __init__(self, archive: zipfile.ZipFile) -> None:
        super().__init__(archive.open("archive/data.pkl"))
        self.archive = archive

    def find_class(self, module: str, name: str) -> Any:
        def build_tensor(*arguments: Any) -> Tensor:
            return Tensor(*arguments[:4])

        return {"OrderedDict": OrderedDict, "_rebuild_tensor_v2": build_tensor}.get(name, name)

    def persistent_load(self, pid: Any) -> "array[float]":
        return array("f", self.archive.read(f"archive/data/{pid[2]}"))


@dataclass(frozen=True)
class Layer:
    """Multiplies `windows` slices of its input, `stride` apart, by a shared or an own matrix."""

    matrices: list[Matrix]
    bias: list[float]
    windows: int = 1
    stride: int = 0
    padding: int = 0
    relu: bool = True


def multiply(left: Matrix, right: Matrix) -> Matrix:
    columns = list(zip(*right, strict=True))
    return [[math.fsum(map(mul, row, column)) for column in columns] for row in left]


def expand_kernel(kernel: Tensor, channels: int) -> Matrix:
    """Return a grouped convolution as a matrix. Its inputs go by frequency, time and channel."""
    outputs, group_size, times, frequencies = kernel.shape
    matrix: Matrix = []
    for output in range(outputs):
        first = output * (channels // group_size) // outputs * group_size
        row: list[float] = []
        for frequency in range(frequencies):
            for time in range(times):
                row += [0.0] * first
                row += [kernel.at(output, index, time, frequency) for index in range(group_size)]
                row += [0.0] * (channels - first - group_size)
        matrix.append(row)
    return matrix


class Converter:
    def __init__(self, tensors: dict[str, Tensor]) -> None:
        self.tensors = tensors

    def convolution(
        self, name: str, windows: int, step: int = 1, channels: int = CHANNELS
    ) -> Layer:
        """Fold a convolution, its pointwise part if any, and its batch norm into one matrix."""
        prefix = f"{name}."
        keys = [key for key in self.tensors if key.startswith(prefix) and key.endswith(".weight")]
        kernel, *pointwise, gamma = (self.tensors[key] for key in keys)
        matrix = expand_kernel(kernel, channels)
        if pointwise:
            matrix = multiply(pointwise[0].matrix(), matrix)
        norm = keys[-1].removesuffix("weight")
        bias: list[float] = []
        for output, row in enumerate(matrix):
            variance = self.tensors[f"{norm}running_var"].at(output)
            gain = gamma.at(output) / math.sqrt(variance + BATCH_NORM_EPSILON)
            row[:] = [gain * weight for weight in row]
            mean = self.tensors[f"{norm}running_mean"].at(output)
            bias.append(self.tensors[f"{norm}bias"].at(output) - gain * mean)
        position = channels * kernel.shape[2]
        return Layer([matrix], bias, windows, step * position, kernel.shape[3] // 2 * position)

    def upsampling(self, name: str, windows: int) -> Layer:
        """Convert a transposed convolution. Two neighboring inputs yield two outputs."""
        layer = self.convolution(name, windows)
        even: Matrix = []
        odd: Matrix = []
        for row in layer.matrices[0]:
            even.append(row[CHANNELS : 2 * CHANNELS] + [0.0] * CHANNELS)
            odd.append(row[2 * CHANNELS :] + row[:CHANNELS])
        return Layer([even + odd], layer.bias * 2, windows, CHANNELS)

    def grouped(self, name: str) -> Layer:
        weights = self.tensors[f"{name}.0.weight"]
        groups, inputs, outputs = weights.shape
        matrices = [
            [
                [weights.at(group, index, output) for index in range(inputs)]
                for output in range(outputs)
            ]
            for group in range(groups)
        ]
        return Layer(matrices, [0.0] * outputs, groups, inputs)

    def linear(self, pattern: str) -> Layer:
        matrix = self.tensors[pattern.format("weight")].matrix()
        return Layer([matrix], self.tensors[pattern.format("bias")].vector(), relu=False)

    def recurrent(self, name: str, source: str, depth: int) -> dict[str, Layer]:
        layers = {f"{name}.in": self.grouped(f"{source}.linear_in")}
        for level in range(depth):
            layers[f"{name}.{level}.input"] = self.linear(f"{source}.gru.{{}}_ih_l{level}")
            layers[f"{name}.{level}.state"] = self.linear(f"{source}.gru.{{}}_hh_l{level}")
        return layers

    def layers(self) -> dict[str, Layer]:
        return {
            "bands.0": self.convolution("enc.erb_conv0", 32, channels=1),
            "bands.1": self.convolution("enc.erb_conv1", 16, step=2),
            "bands.2": self.convolution("enc.erb_conv2", 8, step=2),
            "bands.3": self.convolution("enc.erb_conv3", 8),
            "bins.0": self.convolution("enc.df_conv0", 96, channels=2),
            "bins.1": self.convolution("enc.df_conv1", 48, step=2),
            "bins.2": self.grouped("enc.df_fc_emb"),
            **self.recurrent("encoder", "enc.emb_gru", 1),
            **self.recurrent("gains", "erb_dec.emb_gru", 2),
            "gains.out": self.grouped("erb_dec.emb_gru.linear_out"),
            "skip.3": self.convolution("erb_dec.conv3p", 8),
            "skip.2": self.convolution("erb_dec.conv2p", 8),
            "skip.1": self.convolution("erb_dec.conv1p", 16),
            "skip.0": self.convolution("erb_dec.conv0p", 32),
            "decode.3": self.convolution("erb_dec.convt3", 8),
            "decode.2": self.upsampling("erb_dec.convt2", 8),
            "decode.1": self.upsampling("erb_dec.convt1", 16),
            "decode.0": replace(self.convolution("erb_dec.conv0_out", 32), relu=False),
            **self.recurrent("taps", "df_dec.df_gru", 2),
            "taps.out": replace(self.grouped("df_dec.df_out"), relu=False),
            "taps.skip": self.convolution("df_dec.df_convp", 96),
        }


def pack_block(rows: Matrix, bias: list[float]) -> bytes:
    """Return 16 scales, 16 biases, and then each pair of inputs' 8-bit weights for all outputs."""
    missing = BLOCK_OUTPUTS - len(rows)
    rows = [row + [0.0] * (len(row) % 2) for row in rows + [[0.0] * len(rows[0])] * missing]
    scales = [max(map(abs, row)) / 127 or 1.0 for row in rows]
    weights = array("b")
    for start in range(0, len(rows[0]), 2):
        for row, scale in zip(rows, scales, strict=True):
            weights.extend(round(weight / scale) for weight in row[start : start + 2])
    return struct.pack("<32f", *scales, *bias, *[0.0] * missing) + weights.tobytes()


def pack(layers: dict[str, Layer]) -> bytes:
    """Return the length of a JSON index, the index, and the blocks of all layers."""
    index: dict[str, dict[str, int]] = {}
    blocks = bytearray()
    for name, layer in layers.items():
        offset = len(blocks)
        for matrix in layer.matrices:
            for start in range(0, len(matrix), BLOCK_OUTPUTS):
                part = slice(start, start + BLOCK_OUTPUTS)
                blocks += pack_block(matrix[part], layer.bias[part])
        groups = len(layer.matrices)
        index[name] = {
            "offset": offset,
            "groupBytes": (len(blocks) - offset) // groups if groups > 1 else 0,
            "inputs": len(layer.matrices[0][0]),
            "outputs": len(layer.bias),
            "windows": layer.windows,
            "stride": layer.stride,
            "padding": layer.padding,
            "relu": layer.relu,
        }
    header = json.dumps(index, separators=(",", ":")).encode()
    return struct.pack("<I", len(header)) + header + blocks


def main(wheel: Path) -> None:
    if hashlib.sha256(wheel.read_bytes()).hexdigest() != WHEEL_SHA256:
        sys.exit(f"{wheel} is not the wheel of DeepFilterNet 0.2.4. Download that one with pip.")
    with (
        zipfile.ZipFile(wheel) as outer,
        zipfile.ZipFile(io.BytesIO(outer.read(CHECKPOINT))) as inner,
    ):
        tensors = CheckpointReader(inner).load()
    TARGET.write_bytes(pack(Converter(tensors).layers()))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
