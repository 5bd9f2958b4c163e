"""The alert rules and the dashboard use only metrics and labels that the server has."""

import ast
import re

from hearth.util.metrics import Metrics
from tests.support.monitoring import find_unknown_names, parse_labels
from tests.support.paths import ROOT


def list_metrics() -> dict[str, set[str]]:
    """Return the labels of the built-in metrics, and of each call that registers another."""
    metrics = Metrics()
    metrics.record_request("get_gateway", 200, 0.1)
    found = parse_labels(metrics.render())
    for file in ROOT.glob("hearth/server/**/*.py"):
        source = file.read_text()
        if '"hearth_' not in source:
            continue
        nodes = [*ast.walk(ast.parse(source))]
        functions = {node.name: node for node in nodes if isinstance(node, ast.FunctionDef)}
        for node in nodes:
            match node:
                case ast.Call(args=[ast.Constant(str(name)), *_, last]) if "hearth_" in name:
                    collector = functions.get(ast.unparse(last), last)
                    found[name] = set(re.findall(r'(\w+)="', ast.unparse(collector)))
    return found


def test_each_metric_and_label_exists() -> None:
    metrics = list_metrics()
    assert find_unknown_names(metrics) == set()

    del metrics["hearth_ready"]
    metrics["hearth_storage_away"].remove("data")
    assert find_unknown_names(metrics) == {"hearth_ready", "data"}
