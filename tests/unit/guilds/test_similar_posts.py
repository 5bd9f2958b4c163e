"""The ranking of similar titles."""

import pytest

from hearth.core.threads.models import searchable_name
from hearth.core.threads.similarity import rank_similar

TITLES = [
    "How do I export a PDF?",
    "Export crashes",
    "Export is slow",
    "Crashed while saving",
    "如何添加目录",
    "目次を追加したいです",
    "Ошибка при установке",
    "설치가 안 됩니다",
]


@pytest.mark.parametrize(
    ("title", "expected"),
    [
        ("Crash on export", [1, 3, 2, 0]),
        ("How do I log in?", []),
        ("PDF", [0]),
        ("目录不见了", [4]),
        ("目次が消えた", [5]),
        ("Установка не работает", [6]),
        ("설치 오류", [7]),
        ("?!", []),
    ],
)
def test_titles_rank_by_their_telling_words(title: str, expected: list[int]) -> None:
    candidates = [(id, searchable_name(name)) for id, name in enumerate(TITLES)]
    assert rank_similar(title, candidates) == expected
