"""A prefix for `hearth serve` that reports live objects and reference cycles on a signal.

The collector keeps all its garbage, so the report doesn't depend on when objects were frozen.
"""

import gc
import json
import runpy
import signal
import sys
from collections import Counter
from pathlib import Path
from types import FrameType, FunctionType, MethodType

REPORT_SIGNAL = signal.SIGWINCH


def name_of(item):
    if type(item) is FrameType:
        return item.f_code.co_qualname
    return (item if type(item) in (FunctionType, MethodType, type) else type(item)).__qualname__


def find_cycle(start, garbage):
    """Return the shortest path from an object back to itself, or an empty one."""
    paths, seen = [[start]], set()
    for path in paths:
        for item in gc.get_referents(path[-1]):
            if item is start:
                return path
            if id(item) in garbage and id(item) not in seen:
                seen.add(id(item))
                paths.append([*path, item])
    return []


def count_cycles():
    garbage, found, cycles = {*map(id, gc.garbage)}, set(), Counter()
    for item in gc.garbage:
        if id(item) not in found and (cycle := find_cycle(item, garbage)):
            found.update(map(id, cycle))
            cycles[" -> ".join(dict.fromkeys(map(name_of, cycle)))] += 1
    return cycles


def report(target):
    gc.unfreeze()
    gc.collect()
    cycles = count_cycles()
    gc.set_debug(0)
    gc.garbage.clear()
    gc.collect()
    live = Counter(map(name_of, gc.get_objects()))
    gc.set_debug(gc.DEBUG_SAVEALL)
    draft = target.with_suffix(".tmp")
    draft.write_text(json.dumps({"cycles": cycles, "live": live}))
    draft.rename(target)


if __name__ == "__main__":
    _, path, _python, _m, *sys.argv = sys.argv
    signal.signal(REPORT_SIGNAL, lambda *_: report(Path(path)))
    runpy.run_module("hearth", run_name="__main__")
