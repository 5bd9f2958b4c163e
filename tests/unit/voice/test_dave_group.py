"""The MLS group's state machine against davey clients, with a virtual clock."""

from collections import deque
from collections.abc import Callable
from itertools import permutations
from math import inf
from random import Random
from typing import Any

import pytest

from hearth.net.voice.dave import group as limits
from hearth.net.voice.dave.group import DaveGroup
from hearth.net.voice.dave.messages import DaveMessage
from hearth.net.voice.dave.mls import MlsError, parse_commit_welcome, parse_key_package, vector
from tests.support.dave.session import DaveClient, Response
from tests.support.variants import rotating, variants

CHANNEL = 7
LIBRARY = 7
"""This user signals like a bot library. The others are browsers, and 1 is the least active."""

Fault = Callable[[int, Any], list[Response]]
"""Replaces a client's response."""


class Call:
    """A group, its clients, and the messages in flight in each direction."""

    def __init__(self, size: int) -> None:
        self.now = self.wake_at = 0.0
        self.group = DaveGroup(
            CHANNEL, lambda user, op, d: self.inbox[user].append((op, d)), activity=float
        )
        self.clients: dict[int, DaveClient] = {}
        self.inbox: dict[int, deque[Response]] = {}
        self.outbox: dict[int, deque[Response]] = {}
        self.faults: dict[int, Fault] = {}
        self.expelled: dict[int, str] = {}
        self.log: list[tuple[int, int, Any]] = []
        for user in range(1, size + 1):
            self.join(user)
        self.run()

    def join(self, user: int) -> None:
        self.clients[user] = DaveClient(user, CHANNEL, is_browser=user != LIBRARY)
        self.inbox[user], self.outbox[user] = deque(), deque()
        self.group.join(user, self.now, is_browser=user != LIBRARY)
        if user == LIBRARY:
            self.outbox[user] += self.clients[user].reset()

    def leave(self, user: int) -> DaveClient:
        del self.inbox[user], self.outbox[user]
        self.group.leave(user, self.now)
        return self.clients.pop(user)

    def deliver(self, user: int) -> None:
        if self.inbox[user]:
            op, d = self.inbox[user].popleft()
            self.log.append((user, op, d))
            for response in self.clients[user].receive(op, d):
                fault = self.faults.get(user)
                self.outbox[user] += fault(*response) if fault else [response]

    def submit(self, user: int) -> None:
        if self.outbox[user]:
            op, d = self.outbox[user].popleft()
            self.log.append((user, op, d))
            message = DaveMessage(op, d) if isinstance(d, bytes) else DaveMessage(op, **d)
            try:
                self.group.receive(user, message, self.now)
            except MlsError as error:
                self.expelled[user] = str(error)
                self.leave(user)

    def advance(self) -> None:
        for user, problem in self.group.offenders(self.now).items():
            self.expelled[user] = problem
            self.leave(user)
        self.wake_at = self.group.advance(self.now)

    def step(self) -> None:
        for user in list(self.clients):
            self.deliver(user)
            self.submit(user)
        self.advance()

    def run(self, seconds: float = 0.0) -> None:
        """Deliver messages instantly. Time jumps only to the deadlines that the group returns."""
        end = self.now + seconds
        for _ in range(5000):
            self.step()
            if not any((*self.inbox.values(), *self.outbox.values())):
                self.now = min(self.wake_at, end)
                if self.wake_at > end:
                    return
        raise AssertionError("The key exchange never ends.")

    def check(self, *users: int, without: DaveClient | None = None) -> None:
        """Check that users share a key that a former member lacks."""
        speaker, *listeners = (self.clients[user] for user in users)
        frame = speaker.encrypt(b"audio")
        assert {*users} <= speaker.roster <= self.clients.keys()
        for listener in listeners:
            assert listener.session.voice_privacy_code == speaker.session.voice_privacy_code
            assert listener.decrypt(speaker.user_id, frame) == b"audio"
        assert without is None or without.decrypt(speaker.user_id, frame) is None

    def count(self, op: int, user: int | None = None) -> int:
        return sum(entry[1] == op and user in (None, entry[0]) for entry in self.log)


class SlowCall(Call):
    """A call in which some clients take up to `delays` seconds for each step, one at a time."""

    TICK_S = 0.25
    EXPOSURE_S = 3.5
    """Browsers pause 5 s after a key holder leaves. The room and the network need some of that."""

    def __init__(self, size: int, seed: int) -> None:
        super().__init__(size)
        self.random = Random(seed)
        self.delays: dict[int, float] = {}
        self.busy_until: dict[int, float] = {}

    def tick(self) -> None:
        self.now += self.TICK_S
        self.advance()
        while users := [user for user in self.clients if self.is_due(user)]:
            for user in users:
                self.busy_until.pop(user, None)
                self.deliver(user)
                while self.outbox.get(user):
                    self.submit(user)
            self.advance()

    def is_due(self, user: int) -> bool:
        if not self.inbox[user]:
            return False
        delay = self.delays.get(user, 0) if self.inbox[user][0][0] in (24, 27, 29, 30) else 0
        done_at = self.now + delay * self.random.uniform(0.3, 1)
        return self.now >= self.busy_until.setdefault(user, done_at)

    def play(self, seconds: float, *audible: int) -> None:
        """Let time pass. The `audible` users must hear each other throughout."""
        for _ in range(int(seconds / self.TICK_S)):
            self.tick()
            for speaker, listener in permutations(audible, 2):
                frame = self.clients[speaker].encrypt(b"audio")
                assert self.clients[listener].decrypt(speaker, frame) == b"audio", self.now


def withhold(*ops: int) -> Fault:
    return lambda op, d: [] if op in ops else [(op, d)]


def edit_commit(edit: Callable[[bytes], bytes]) -> Fault:
    return lambda op, d: [(op, edit(d) if op == 28 else d)]


def flip(data: bytes, offset: int) -> bytes:
    return data[:offset] + bytes((data[offset] ^ 1,)) + data[offset + 1 :]


def corrupt(data: bytes) -> bytes:
    """Damage a commit and its welcome where only members can notice."""
    return flip(flip(data, len(parse_commit_welcome(data).commit) - 40), len(data) - 1)


def test_simultaneous_changes_share_one_commit() -> None:
    call = Call(6)
    assert (call.group.epoch, call.count(28)) == (1, 1)
    call.leave(1)
    leaver = call.leave(4)
    for user in (7, 8, 9):
        call.join(user)
    call.run()
    assert call.group.epoch == 2
    call.check(*call.clients, without=leaver)


def test_only_the_least_active_browser_and_libraries_commit() -> None:
    call = Call(8)
    call.log.clear()
    leaver = call.leave(1)
    call.join(9)
    call.run()
    assert {user for user, op, _ in call.log if op in (28, 31)} == {2, LIBRARY}
    call.check(*call.clients, without=leaver)


@pytest.mark.parametrize("leaves", [False, True])
def test_others_step_in_for_the_chosen_committer(leaves: bool) -> None:
    call = Call(4)
    call.faults[1] = withhold(28)
    call.join(5)
    call.run()
    if leaves:
        call.leave(1)
    call.run(0 if leaves else limits.COMMITTER_TIMEOUT_S)
    call.check(*call.clients)
    call.join(6)
    call.run()
    call.check(*call.clients)
    assert call.count(24) == 6


@pytest.mark.parametrize("seed", [0, 1, *map(rotating, range(2, 8))])
def test_any_interleaving_converges(seed: int) -> None:
    random, call, leavers = Random(seed), Call(3), list[DaveClient]()
    is_slow = seed % 2
    for _ in range(900):
        user, choice = random.randint(1, 7), random.random()
        if user not in call.clients:
            if choice < 0.1:
                call.join(user)
        elif choice < 0.025 and len(call.clients) > 2:
            leavers.append(call.leave(user))
        elif choice < 0.035 and is_slow:
            call.now += 2
        else:
            random.choice((call.deliver, call.submit))(user)
        call.advance()
    call.run(60)
    assert call.expelled == {}
    assert not any(client.failures for client in (*call.clients.values(), *leavers))
    assert leavers
    for leaver in leavers:
        call.check(*call.clients, without=leaver)


@pytest.mark.parametrize("seed", variants(*range(200)))
def test_slow_members_get_in_and_never_silence_the_others(seed: int) -> None:
    call = SlowCall(0, seed)
    random = call.random
    call.join(8)
    call.join(9)
    for _ in range(25):
        user = random.randint(1, 5)
        # A device can become slow at any time.
        call.delays[user] = random.choice((0, 1.5, 4, 12, 25, 55))
        if user not in call.clients:
            call.join(user)
        elif random.random() < 0.5:
            call.group.resume(user, call.now)
        else:
            call.leave(user)
            call.play(call.EXPOSURE_S, 8, 9)
            assert user not in call.clients[8].roster
        call.play(random.choice((0.25, 0.25, 1, 5, 20)), 8, 9)
    while any(call.inbox.values()) or call.wake_at < inf:
        call.play(5, 8, 9)
        assert call.now < 3000
    assert call.expelled == {}
    call.check(*call.clients)


@pytest.mark.parametrize("delay_s", [6, 25, 55])
def test_slow_members_start_a_call_and_keep_their_keys_while_others_join(delay_s: float) -> None:
    call = SlowCall(0, seed=1)
    call.delays = dict.fromkeys((1, 2, 3), delay_s)
    for newcomers in ((1, 2), (3,)):
        for user in newcomers:
            call.join(user)
        call.play(5 * delay_s)
        call.check(*call.clients)
    assert call.count(24) == 3


def test_slow_founders_do_not_delay_prompt_newcomers() -> None:
    call = SlowCall(0, seed=1)
    call.delays = {1: 25, 2: 25}
    call.join(1)
    call.join(2)
    while call.count(26) < 2:
        call.tick()
    call.join(3)
    call.join(4)
    call.play(2)
    call.play(150, 3, 4)
    call.check(1, 2, 3, 4)


def test_a_welcome_for_a_replaced_key_package_starts_no_chain_of_resets() -> None:
    call = SlowCall(2, seed=1)
    call.delays[3] = 8
    call.join(3)
    call.group.resume(3, call.now)
    call.play(40, 1, 2)
    call.check(1, 2, 3)
    assert call.count(31) == 0


@pytest.mark.parametrize("others", [(), (4,)])
def test_the_proposal_for_a_leaver_is_revoked(others: tuple[int, ...]) -> None:
    call = Call(2)
    for user in (3, *others):
        call.join(user)
    call.step()
    call.deliver(1)  # Its commit crosses the revocation.
    call.leave(3)
    call.run()
    assert any(op == 27 and d[0] == 1 for _, op, d in call.log)
    call.join(5)
    call.run()
    call.check(1, 2, 5, *others)
    assert call.count(31) == 0


def test_the_last_member_drops_the_old_key() -> None:
    call = Call(2)
    leaver = call.leave(2)
    call.run(60)
    assert call.log[-1] == (1, 21, {"transition_id": 0, "protocol_version": 1})
    assert not call.clients[1].roster
    call.join(2)
    call.run()
    call.check(1, 2, without=leaver)


@pytest.mark.parametrize("ops", [(26,), (23,), (23, 28)])
def test_a_withheld_message_removes_only_its_sender(ops: tuple[int, ...]) -> None:
    call = Call(3)
    call.faults[4] = withhold(*ops)
    call.join(4)
    call.run(limits.TRANSITION_TIMEOUT_S)
    executed, leaver = call.count(22, 1), call.leave(3)
    call.run()
    assert call.count(22, 1) == executed + 1
    call.check(1, 2, without=leaver)
    call.run(limits.KEY_PACKAGE_TIMEOUT_S * limits.BROWSER_TIMEOUT_FACTOR)
    assert call.expelled == {4: "timeout"}
    call.check(1, 2)


@pytest.mark.parametrize("user", [1, LIBRARY])
@pytest.mark.parametrize("commit", ["withheld", "late", "lost"])
def test_only_a_withheld_commit_removes_its_sender(user: int, commit: str) -> None:
    call, delayed = Call(8), list[Response]()

    def delay(op: int, d: Any) -> list[Response]:
        if op != 28:
            return [(op, d)]
        delayed.append((op, d))
        return []

    call.faults[user] = delay
    leaver = call.leave(8)
    call.run(limits.COMMIT_TIMEOUT_S - 1)
    call.check(*call.clients, without=leaver)
    if commit == "late":
        call.outbox[user] += delayed
    elif commit == "lost":
        call.group.resume(user, call.now)
    call.run(limits.COMMIT_TIMEOUT_S * limits.BROWSER_TIMEOUT_FACTOR)
    assert call.expelled == ({user: "timeout"} if commit == "withheld" else {})
    call.check(*call.clients)


def test_a_silent_founder_is_passed_over() -> None:
    call = Call(1)
    call.faults[1] = withhold(28)
    call.join(2)
    call.run(limits.COMMITTER_TIMEOUT_S)
    call.check(1, 2)


def test_a_leavers_key_is_retired_even_if_nobody_commits() -> None:
    call = Call(3)
    call.faults = {1: withhold(28), 2: withhold(28)}
    call.leave(3)
    call.run(limits.COMMITTER_TIMEOUT_S + limits.ROUND_TIMEOUT_S)
    assert not call.clients[1].roster | call.clients[2].roster


def test_a_key_package_that_members_reject_is_left_out() -> None:
    call = Call(2)

    def reject(op: int, d: Any) -> list[Response]:
        package = next(data for user, kind, data in reversed(call.log) if (user, kind) == (3, 26))
        return [] if op == 28 and parse_key_package(package).reference in d else [(op, d)]

    call.faults = {1: reject, 2: reject, 3: withhold(28)}
    call.join(3)
    for seconds in (limits.COMMIT_TIMEOUT_S, 20):
        call.run(seconds)
        call.check(1, 2)
    assert call.expelled == {}


@pytest.mark.parametrize("size", [3, 4, 8])
def test_a_commit_that_two_or_more_reject_unanimously_removes_its_sender(size: int) -> None:
    call = Call(size)
    call.faults[1] = edit_commit(corrupt)
    leaver = call.leave(size)
    call.run(limits.COMMITTER_TIMEOUT_S)
    call.check(*call.clients, without=leaver)
    assert call.count(31, 2)
    call.run(60)
    assert call.expelled == ({1: "rejected"} if size > 3 else {})


def test_reports_after_a_confirmation_do_not_remove_the_committer() -> None:
    call = Call(3)
    for user in (2, 3):
        call.outbox[user] += call.clients[user].report()
    call.run(60)
    call.check(1, 2, 3)
    assert call.expelled == {}


def test_false_reports_hurt_only_the_liars() -> None:
    call = Call(5)
    for user in (4, 5):
        liar = call.clients[user]
        call.faults[user] = lambda op, d, liar=liar: liar.report() if op == 23 else [(op, d)]
    leaver = call.leave(3)
    for _ in range(60):
        call.run(1)
        call.check(1, 2, without=leaver)
    assert call.expelled == {}
    assert call.count(24, 1) == 1
    assert call.group.epoch < 25


@pytest.mark.parametrize("op", [23, 26])
def test_a_response_that_was_lost_before_a_resume_is_requested_again(op: int) -> None:
    call = Call(2)
    call.faults[3] = withhold(op)
    call.join(3)
    call.run(5)
    call.faults.clear()
    call.group.resume(3, call.now)
    call.run(limits.RESUME_GRACE_S)
    call.check(1, 2, 3)
    call.run(60)
    assert call.expelled == {}


def test_endless_resumes_cause_few_key_changes() -> None:
    call = Call(2)
    call.faults[3] = withhold(23)
    call.join(3)
    for _ in range(30):
        call.run(limits.RESUME_GRACE_S)
        call.group.resume(3, call.now)
    call.check(1, 2)
    assert call.group.epoch < 20


def without_path(data: bytes) -> bytes:
    parsed = parse_commit_welcome(data)
    end = data.index(parsed.references[-1]) + 32
    return data[:end] + b"\0" + vector(bytes(32)) * 3 + parsed.welcome


INVALID_COMMITS: dict[str, Callable[[bytes], bytes]] = {
    "truncated message": lambda data: data[:-1],
    "trailing data": lambda data: data + b"\0",
    "padded length": lambda data: data[:4] + b"\x40" + data[4:],
    "another group's commit": lambda data: flip(data, 12),
    "another member's commit": lambda data: flip(data, 25),
    "unsupported inline proposal": lambda data: flip(data, 30),
    "oversized commit": lambda data: data[:26] + vector(bytes(20_000)) + data[27:],
    "changed identity": lambda data: data.replace(vector((1).to_bytes(8)), vector(bytes(8))),
    "removal without fresh keys": without_path,
    "wrong recipients of the welcome": lambda data: parse_commit_welcome(data).commit,
}


@pytest.mark.parametrize("problem", INVALID_COMMITS)
def test_a_provably_invalid_commit_removes_only_its_sender(problem: str) -> None:
    call = Call(4)
    call.faults[1] = edit_commit(INVALID_COMMITS[problem])
    leaver = call.leave(4)
    call.join(5)
    call.run()
    assert call.expelled == {1: problem}
    call.check(2, 3, 5, without=leaver)


def test_a_key_package_must_belong_to_its_sender() -> None:
    call = Call(3)
    call.outbox[3] += DaveClient(1, CHANNEL).reset()
    call.run()
    assert call.expelled == {3: "another user's key package"}
    call.check(1, 2)


def mutate(data: bytes, random: Random) -> bytes:
    for _ in range(random.randint(1, 3)):
        start, size = random.randrange(len(data) + 1), random.choice((1, 1, 2, 4, 70, len(data)))
        new = random.choice((b"", random.randbytes(size), bytes(size), b"\xff" * size, b"\xbf"))
        data = data[:start] + new + data[start + random.choice((0, size, size)) :]
    return data


@pytest.mark.parametrize("op", [26, 28])
def test_mutated_messages_raise_only_mls_errors(op: int) -> None:
    call, random, problems = Call(4), Random(op), set[str]()
    call.leave(2)
    call.join(5)
    call.run()
    samples = [d for _, kind, d in call.log if kind == op]
    for _ in range(5000):
        data = mutate(random.choice(samples), random)
        try:
            if op == 26:
                assert parse_key_package(data).data in samples  # Every byte is signed.
            else:
                parsed = parse_commit_welcome(data)
                assert parsed.commit + parsed.welcome == data
        except MlsError as error:
            problems.add(str(error))
    assert len(problems) > 10
