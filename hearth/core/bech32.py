"""Bech32 (BIP 173) for 32-byte keys, the format in which age writes them."""

_ALPHABET = "qpzry9x8gf2tvdw0s3jn54khce6mua7l"
_GENERATOR = (0x3B6A57B2, 0x26508E6D, 0x1EA119FA, 0x3D4233DD, 0x2A1462B3)

_KEY_CHARS, _CHECKSUM_CHARS = 52, 6


def encode_bech32(prefix: str, key: bytes) -> str:
    """Return a key in lowercase."""
    bits = int.from_bytes(key) << 4
    values = [bits >> shift & 31 for shift in range(255, -1, -5)]
    head = [*(ord(char) >> 5 for char in prefix), 0, *(ord(char) & 31 for char in prefix)]
    check = 1
    for value in (*head, *values, *[0] * _CHECKSUM_CHARS):
        top, check = check >> 25, (check & 0x1FFFFFF) << 5 ^ value
        for bit, term in enumerate(_GENERATOR):
            check ^= term if top >> bit & 1 else 0
    values += [(check ^ 1) >> shift & 31 for shift in range(25, -1, -5)]
    return f"{prefix}1{''.join(_ALPHABET[value] for value in values)}"


def decode_bech32(prefix: str, text: str) -> bytes | None:
    """Return the key, or None unless `encode_bech32` gives exactly this text for it."""
    bits = 0
    for char in text.removeprefix(f"{prefix}1")[:_KEY_CHARS]:
        bits = bits << 5 | _ALPHABET.find(char) & 31
    key = (bits >> 4).to_bytes(32)
    return key if encode_bech32(prefix, key) == text else None
