"""The queries of the shipped alert rules and dashboard, and the metrics that they need."""

import json
import re
from collections.abc import Iterator, Mapping, Set
from typing import Any

import yaml

from tests.support.paths import ROOT

RULES_FILE = ROOT / "packaging/monitoring/prometheus-alerts.yaml"
DASHBOARD_FILE = ROOT / "packaging/monitoring/grafana-dashboard.json"

_TARGET_LABELS = {"namespace", "job", "instance"}
"""Prometheus adds these."""


def read_rules() -> list[dict[str, Any]]:
    groups = yaml.safe_load(RULES_FILE.read_text())["groups"]
    return [rule for group in groups for rule in group["rules"]]


def read_dashboard_targets() -> list[dict[str, Any]]:
    panels = json.loads(DASHBOARD_FILE.read_text())["panels"]
    return [target for panel in panels for target in panel.get("targets", ())]


def parse_labels(exposition: str) -> dict[str, set[str]]:
    """Return the label names of each metric in a response of `/metrics`."""
    labels: dict[str, set[str]] = {}
    for name, rest in re.findall(r"^(\w+)(.*)", exposition, re.MULTILINE):
        labels.setdefault(name, set()).update(re.findall(r'(\w+)="', rest))
    return labels


def find_unknown_names(exported: Mapping[str, Set[str]]) -> set[str]:
    """Return the metrics and labels that a query uses, but `exported` lacks."""
    unknown: set[str] = set()
    for query, text in _list_queries():
        metrics = set(re.findall(r"hearth_\w+", query))
        unknown |= metrics - exported.keys()
        used = {*re.findall(r'(\w+)(?:=|!=|=~|!~)"', query)}
        for grouping in re.findall(r"\b(?:by|on|without|ignoring) \((.*?)\)", query):
            used.update(grouping.split(", "))
        used.update(re.findall(r"(?:\$labels\.|{{)(\w+)", text))
        unknown |= used.difference(_TARGET_LABELS, *(exported.get(name, ()) for name in metrics))
    return unknown


def _list_queries() -> Iterator[tuple[str, str]]:
    """Yield each query, and the text that displays its labels."""
    for rule in read_rules():
        yield rule["expr"], " ".join(rule["annotations"].values())
    for target in read_dashboard_targets():
        yield target["expr"], target.get("legendFormat", "")
    for variable in json.loads(DASHBOARD_FILE.read_text())["templating"]["list"]:
        yield variable["query"], ""
