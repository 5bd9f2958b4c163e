"""Sans-I/O state machine for the MLS group of one call (docs/develop/dave.md).

A key change is a round of proposals, one winning commit, and a transition to its keys. One runs at
a time, and the next covers all joins and leaves since. Call `advance` after any other method, and
again at the time that it returns.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from math import inf

from hearth.core.voice.encryption import EncryptionProblem
from hearth.net.voice.dave import messages, mls
from hearth.net.voice.dave.messages import PROTOCOL_VERSION, DaveMessage
from hearth.net.voice.dave.mls import CommitWelcome, KeyPackage, LeafNode, Proposal, require
from hearth.net.voice.dave.reputation import Reputation

COMMITTER_TIMEOUT_S = 1.0
"""How long the preferred committers have before another member gets its turn."""

ROUND_TIMEOUT_S = 3.0
"""A group that takes this long to remove a leaver is replaced, which retires its keys too."""

FOUNDING_TIMEOUT_S = 10.0
"""The same for a new group, which has no keys to retire."""

TRANSITION_TIMEOUT_S = 2.0
URGENT_TRANSITION_TIMEOUT_S = 0.5
"""Applies while a leaver holds the keys, because browsers soon stop sending."""

READY_TIMEOUT_S = 15.0
"""A client that does not confirm a transition starts over. A second miss in a row removes it."""

KEY_PACKAGE_TIMEOUT_S = 30.0
"""Generous, because browsers first download their MLS library, and nobody waits for them."""

COMMIT_TIMEOUT_S = 30.0
"""Starts once another member has committed the same proposals, which proves them valid."""

RESUME_GRACE_S = 2.0
"""Responses that are still missing this long after a resume were lost with the old socket."""

BROWSER_TIMEOUT_FACTOR = 4
"""Extends a browser's own deadlines. Starting over would only give a slow device more work."""

LAG_FACTOR = 4
"""How much longer than its recent responses a client's next one may take."""

COMMIT_BYTES_PER_LEAF = 2048
"""Bounds what one member can make the server send to all others."""

_APPEND, _REVOKE = b"\0", b"\1"

Send = Callable[[int, int, bytes | Mapping[str, int | bytes]], None]
"""Takes a user ID, an opcode, and MLS data or JSON fields. It must not call the group."""


@dataclass(slots=True, eq=False)
class _Client:
    user_id: int
    is_browser: bool
    leaf_index: int | None = None
    """None until it is a member."""
    package: KeyPackage | None = None
    packages_owed: int = 0
    """Each reset yields one package and voids the earlier ones, so only the last is usable."""
    package_deadline: float = inf
    commit_deadline: float | None = None
    """None unless it owes a commit."""
    commit_rejected: bool = False
    unconfirmed: dict[int, float] = field(default_factory=dict[int, float])
    """Transition ID → the deadline for opcode 23."""
    missed_transitions: int = 0
    resync_at: float = inf
    keyed_at: float = inf
    lag_s: float = 0.0
    """The peak of its recent response times."""
    busy_since: float = inf

    @property
    def is_slow(self) -> bool:
        return self.lag_s > COMMITTER_TIMEOUT_S

    def deadline(self, timeout_s: float, now: float) -> float:
        return now + timeout_s * (BROWSER_TIMEOUT_FACTOR if self.is_browser else 1)

    def record_request(self, now: float) -> None:
        self.busy_since = min(self.busy_since, now)

    def record_response(self, now: float) -> None:
        """Measure the lag. A slow browser that works through its backlog gets more time."""
        self.lag_s = max(now - self.busy_since, self.lag_s / 2)
        self.busy_since = now if self.packages_owed or self.unconfirmed else inf
        if not (self.is_browser and self.is_slow):
            return
        extended = self.deadline(READY_TIMEOUT_S, now)
        self.unconfirmed = dict.fromkeys(self.unconfirmed, extended)
        self.package_deadline = max(self.package_deadline, extended)
        self.commit_deadline = self.commit_deadline and max(self.commit_deadline, extended)

    @property
    def reset_at(self) -> float:
        return min([self.resync_at, *self.unconfirmed.values()])

    @property
    def expel_at(self) -> float:
        last_chances = self.unconfirmed.values() if self.missed_transitions else ()
        return min(self.package_deadline, self.commit_deadline or inf, *last_chances)


@dataclass(slots=True)
class _Round:
    adds: dict[_Client, tuple[Proposal, KeyPackage]]
    removes: dict[int, Proposal]
    """By leaf index."""
    asked_at: float
    asked: list[_Client] = field(default_factory=list[_Client])
    commits: dict[_Client, CommitWelcome] = field(default_factory=dict[_Client, CommitWelcome])

    def proposals_for(self, committer: _Client) -> list[Proposal]:
        adds = (add for client, (add, _) in self.adds.items() if client is not committer)
        return [*self.removes.values(), *adds]

    def encode_for(self, committer: _Client) -> bytes:
        return b"".join(proposal.data for proposal in self.proposals_for(committer))


@dataclass(slots=True)
class _Transition:
    recipients: list[_Client]
    waiting: set[_Client]
    started_at: float


class DaveGroup:
    """The delivery service and external sender of one encrypted call.

    Making a commit briefly stalls a browser's media, so only the one with the lowest `activity` is
    asked at first.
    """

    def __init__(self, channel_id: int, send: Send, activity: Callable[[int], float]) -> None:
        self.epoch = 0
        self._activity = activity
        self._send = send
        self._sender = mls.ExternalSender(channel_id.to_bytes(8))
        self._clients: dict[int, _Client] = {}
        self._leaves: dict[int, LeafNode] = {}
        """The tree's leaves by index, including those that have yet to be removed."""
        self._round: _Round | None = None
        self._transition: _Transition | None = None
        self._transition_id = 0
        self._committer_id = 0
        self._verifiers: set[_Client] = set()
        """The recipients that have yet to report the last commit. Empty once one accepts it."""
        self._reputation = Reputation()

    # Membership

    def join(self, user_id: int, now: float, *, is_browser: bool) -> None:
        """Admit a client. Opcode 4 has already asked a bot library for its key package."""
        client = self._clients[user_id] = _Client(user_id, is_browser)
        self._request_package(client, now, prepare_epoch=is_browser)

    def leave(self, user_id: int, now: float) -> None:
        """Remove a client, if it is present."""
        if (client := self._clients.pop(user_id, None)) is not None:
            if self._round is not None and client in self._round.adds:
                self._reputation.record_reset(user_id, now)
            self._withdraw(client, now)

    def resume(self, user_id: int, now: float) -> None:
        """Record that a client has a new socket."""
        if (client := self._clients.get(user_id)) is None:
            return
        client.commit_deadline = None
        if client.packages_owed or client.unconfirmed:
            client.resync_at = now + RESUME_GRACE_S + LAG_FACTOR * client.lag_s

    def downgrade(self) -> None:
        """End the group without awaiting confirmations, so a slow client can't delay a newcomer."""
        transition = {"transition_id": self._next_transition_id()}
        for user_id in self._clients:
            self._send(user_id, messages.PREPARE_TRANSITION, {**transition, "protocol_version": 0})
        for user_id in self._clients:
            self._send(user_id, messages.EXECUTE_TRANSITION, transition)

    def keyed_at(self, user_id: int) -> float:
        """Return since when a client has been able to encrypt, or infinity."""
        return self._clients[user_id].keyed_at if user_id in self._clients else inf

    def offenders(self, now: float) -> dict[int, EncryptionProblem]:
        """Return the clients that withheld or corrupted a message. They must `leave`."""
        return {
            user_id: "rejected" if client.commit_rejected else "timeout"
            for user_id, client in self._clients.items()
            if client.commit_rejected or now >= client.expel_at
        }

    def _members(self) -> list[_Client]:
        return [client for client in self._clients.values() if client.leaf_index is not None]

    def _is_exposed(self) -> bool:
        """Return whether someone who has left holds the keys."""
        return any(leaf.user_id not in self._clients for leaf in self._leaves.values())

    def _request_package(self, client: _Client, now: float, *, prepare_epoch: bool = True) -> None:
        self._expect_package(client, now)
        if prepare_epoch:
            new_group = {"protocol_version": PROTOCOL_VERSION, "epoch": 1}
            self._send(client.user_id, messages.PREPARE_EPOCH, new_group)
        self._send(client.user_id, messages.EXTERNAL_SENDER, self._sender.identity)

    def _expect_package(self, client: _Client, now: float) -> None:
        self._withdraw(client, now)
        client.packages_owed += 1
        client.record_request(now)
        deadline = client.deadline(KEY_PACKAGE_TIMEOUT_S, now)
        client.package_deadline = min(client.package_deadline, deadline)

    def _withdraw(self, client: _Client, now: float) -> None:
        """Discard a client's MLS state. The next round removes its leaf."""
        client.leaf_index, client.package, client.keyed_at = None, None, inf
        client.commit_deadline = None
        client.unconfirmed.clear()
        if self._transition is not None:
            self._transition.waiting.discard(client)
        if (round_ := self._round) is None:
            return
        if client in round_.asked:
            round_.asked.remove(client)
            round_.commits.pop(client, None)
        if client not in round_.adds:
            return
        if not self.epoch:
            self._restart(now)
            return
        # davey omits the welcome after a revocation, so the other adds wait for the next round.
        references = b"".join(mls.vector(add.reference) for add, _ in round_.adds.values())
        round_.adds.clear()
        round_.commits.clear()
        revocation = _REVOKE + mls.vector(references)
        for member in round_.asked:
            self._send(member.user_id, messages.PROPOSALS, revocation)
        if not round_.removes:
            self._round = None

    def _restart(self, now: float) -> None:
        """Replace the group. Clients that have seen nothing of it keep their key packages."""
        members = self._members()
        involved = members if self.epoch or self._round is None else self._round.asked
        self.epoch, self._leaves, self._round = 0, {}, None
        for client in involved:
            self._request_package(client, now)
        for member in members:
            # libdave keeps encrypting with the old key until a transition.
            at_once = {"transition_id": 0, "protocol_version": PROTOCOL_VERSION}
            self._send(member.user_id, messages.PREPARE_TRANSITION, at_once)

    # Client messages

    def receive(self, user_id: int, message: DaveMessage, now: float) -> None:
        """Handle a message. Late ones are ignored, and invalid ones raise `MlsError`."""
        if (client := self._clients.get(user_id)) is None:
            return
        if message.op == messages.KEY_PACKAGE:
            self._receive_package(client, mls.parse_key_package(message.data), now)
        elif message.op == messages.COMMIT_WELCOME:
            self._receive_commit(client, mls.parse_commit_welcome(message.data))
        elif message.op == messages.TRANSITION_READY:
            self._receive_ready(client, message.transition_id, now)
        else:
            self._receive_report(client, message.transition_id, now)
        client.record_response(now)
        if not client.packages_owed and not client.unconfirmed:
            client.resync_at = inf

    def _receive_package(self, client: _Client, package: KeyPackage, now: float) -> None:
        require(package.leaf.user_id == client.user_id, "another user's key package")
        keys = {package.init_key, package.leaf.encryption_key, package.leaf.signature_key}
        require(keys.isdisjoint(self._keys_of_others(client)), "another user's key")
        if not client.packages_owed:
            self._reputation.record_reset(client.user_id, now)
            self._expect_package(client, now)
        client.packages_owed -= 1
        if not client.packages_owed:
            client.package, client.package_deadline = package, inf

    def _keys_of_others(self, client: _Client) -> set[bytes]:
        """Return the keys that members would reject as duplicates."""
        others = (other for other in self._clients.values() if other is not client)
        packages = [other.package for other in others if other.package]
        keys = {package.init_key for package in packages}
        for leaf in (*self._leaves.values(), *(package.leaf for package in packages)):
            if leaf.user_id != client.user_id:
                keys |= {leaf.encryption_key, leaf.signature_key}
        return keys

    def _receive_commit(self, client: _Client, commit: CommitWelcome) -> None:
        require(commit.group_id == self._sender.group_id, "another group's commit")
        client.commit_deadline = None
        round_ = self._round
        if round_ is None or client not in round_.asked or commit.epoch != self.epoch:
            return
        expected = (proposal.reference for proposal in round_.proposals_for(client))
        if sorted(commit.references) != sorted(expected):
            return  # It may have crossed a revocation or a restart.
        require(commit.sender_index == (client.leaf_index or 0), "another member's commit")
        if commit.new_leaf is None:
            require(not round_.removes, "removal without fresh keys")
        else:
            before = self._leaf_of(client)._replace(encryption_key=commit.new_leaf.encryption_key)
            require(commit.new_leaf == before, "changed identity")
        added = [
            package.reference for other, (_, package) in round_.adds.items() if other is not client
        ]
        require(sorted(commit.welcomed) == sorted(added), "wrong recipients of the welcome")
        limit = COMMIT_BYTES_PER_LEAF * (len(self._leaves) + len(round_.adds) + 2)
        require(len(commit.commit) + len(commit.welcome) <= limit, "oversized commit")
        round_.commits[client] = commit

    def _leaf_of(self, client: _Client) -> LeafNode:
        return client.package.leaf if client.package else self._leaves[client.leaf_index or 0]

    def _receive_ready(self, client: _Client, transition_id: int, now: float) -> None:
        if client.unconfirmed.pop(transition_id, None) is None:
            return
        client.missed_transitions, client.keyed_at = 0, min(client.keyed_at, now)
        if transition_id != self._transition_id:
            return
        if client in self._verifiers:
            self._verifiers.clear()
        if self._transition is not None:
            self._transition.waiting.discard(client)

    def _receive_report(self, client: _Client, transition_id: int, now: float) -> None:
        """Handle opcode 31. It may be a lie, so only unanimous reports remove the committer."""
        if client.leaf_index is not None:
            self._reputation.suspect(client.user_id, now)
            if transition_id == self._transition_id:
                self._reputation.suspect(self._committer_id, now)
                if self._verifiers == {client} and self._committer_id in self._clients:
                    self._clients[self._committer_id].commit_rejected = True
                self._verifiers.discard(client)
        self._reputation.record_reset(client.user_id, now)
        self._expect_package(client, now)

    # Key changes

    def advance(self, now: float) -> float:
        """Take all steps that are due, and return the time of the next one, or infinity."""
        self._reputation.expire(now)
        for client in self._clients.values():
            if now >= client.reset_at:
                client.missed_transitions += now < client.resync_at
                client.resync_at, client.packages_owed = inf, 0
                self._reputation.record_reset(client.user_id, now)
                self._request_package(client, now)
        if self._round is not None:
            self._advance_round(self._round, now)
        transition = self._transition
        if transition is not None and (not transition.waiting or now >= self._execute_at()):
            self._execute(transition)
        if self._transition is None:
            if self.epoch and len(self._members()) < 2:
                self._restart(now)
            if self._round is None:
                self._propose(now)
        return self._next_deadline(now)

    def _execute_at(self) -> float:
        if self._transition is None:
            return inf
        timeout_s = URGENT_TRANSITION_TIMEOUT_S if self._is_exposed() else TRANSITION_TIMEOUT_S
        return self._transition.started_at + timeout_s

    def _restart_at(self, round_: _Round) -> float:
        """Return when to give up on a round. That silences everyone, so only a leave is urgent."""
        if self._is_exposed() or not round_.asked:
            return round_.asked_at + ROUND_TIMEOUT_S
        timeout_s = COMMIT_TIMEOUT_S if self.epoch else FOUNDING_TIMEOUT_S
        return round_.asked_at + timeout_s + LAG_FACTOR * min(c.lag_s for c in round_.asked)

    def _next_deadline(self, now: float) -> float:
        times = [self._execute_at()]
        if self._round is not None:
            times += [self._round.asked_at + COMMITTER_TIMEOUT_S, self._restart_at(self._round)]
        for user_id, client in self._clients.items():
            times += [client.expel_at, client.reset_at, self._reputation.admit_at(user_id)]
        return min((time for time in times if time > now), default=inf)

    def _admissible_packages(self, now: float) -> dict[_Client, KeyPackage]:
        return {
            client: client.package
            for user_id, client in self._clients.items()
            if client.package and now >= self._reputation.admit_at(user_id)
        }

    def _propose(self, now: float) -> None:
        members = self._members()
        stale = sorted(self._leaves.keys() - {member.leaf_index for member in members})
        packages = self._admissible_packages(now)
        if not (packages or stale) or len(members) + len(packages) < 2:
            return
        adds = {
            client: (self._sender.propose_add(self.epoch, package), package)
            for client, package in packages.items()
        }
        removes = {index: self._sender.propose_remove(self.epoch, index) for index in stale}
        self._round = _Round(adds, removes, now)
        # Bot libraries need the proposals to process the commit, and always respond with their own.
        libraries = [member for member in members if not member.is_browser]
        for client in dict.fromkeys([min(members or adds, key=self._rank), *libraries]):
            self._ask(self._round, client, now)

    def _rank(self, client: _Client) -> tuple[int, int, bool, float]:
        activity = self._activity(client.user_id)
        return self._suspicion(client), len(client.unconfirmed), client.is_slow, activity

    def _suspicion(self, client: _Client) -> int:
        return self._reputation.suspicion(client.user_id)

    def _ask(self, round_: _Round, client: _Client, now: float) -> None:
        round_.asked.append(client)
        round_.asked_at = now
        client.record_request(now)
        client.commit_deadline = client.commit_deadline or inf
        proposals = round_.encode_for(client)
        self._send(client.user_id, messages.PROPOSALS, _APPEND + mls.vector(proposals))

    def _advance_round(self, round_: _Round, now: float) -> None:
        is_late = now >= round_.asked_at + COMMITTER_TIMEOUT_S
        if round_.commits:
            best = min(round_.commits, key=self._suspicion)
            trusted = min(map(self._suspicion, round_.asked))
            if is_late or not self.epoch or self._suspicion(best) == trusted:
                self._accept(round_, best, now)
        elif self.epoch:
            unasked = [member for member in self._members() if member not in round_.asked]
            if unasked and (is_late or not round_.asked):
                for client in round_.asked:
                    self._reputation.suspect(client.user_id, now)
                for client in unasked:
                    self._ask(round_, client, now)
            elif now >= self._restart_at(round_):
                self._restart(now)
        elif all(client.is_slow for client in round_.adds) and any(
            not client.is_slow for client in self._admissible_packages(now)
        ):
            self._restart(now)  # A newcomer will found the group sooner.
        elif unasked := [client for client in round_.adds if client not in round_.asked]:
            if is_late:
                self._reputation.suspect(round_.asked[-1].user_id, now)
                self._ask(round_, min(unasked, key=self._rank), now)
        elif now >= self._restart_at(round_):
            if len(round_.adds) > 2:
                # Everyone may be rejecting the same key package. Try without the newest client.
                self._reputation.quarantine(next(reversed(round_.adds)).user_id, now)
            self._restart(now)

    def _accept(self, round_: _Round, committer: _Client, now: float) -> None:
        """Apply a commit to the tree, as members will (RFC 9420, section 12.3), and announce it."""
        commit = round_.commits[committer]
        self._set_leaf(committer, commit.sender_index, commit.new_leaf or self._leaf_of(committer))
        members = self._members()
        for index in round_.removes:
            del self._leaves[index]
        by_reference = {add.reference: client for client, (add, _) in round_.adds.items()}
        added = [by_reference[name] for name in commit.references if name in by_reference]
        free = sorted({*range(len(self._leaves) + len(added))} - self._leaves.keys())
        for client, index in zip(added, free, strict=False):
            self._set_leaf(client, index, self._leaf_of(client))
        self.epoch, self._round, self._committer_id = self.epoch + 1, None, committer.user_id
        for client in round_.asked:
            if client.commit_deadline == inf:
                client.commit_deadline = client.deadline(COMMIT_TIMEOUT_S, now)

        recipients, transition_id = members + added, self._next_transition_id()
        # Between two clients, it is one's word against the other's.
        self._verifiers = {*recipients} - {committer} if len(recipients) > 2 else set()
        # Nobody waits twice for the same client.
        prompt = {c for c in recipients if not c.unconfirmed and not c.missed_transitions}
        self._transition = _Transition(recipients, prompt, now)
        for client in recipients:
            client.unconfirmed[transition_id] = client.deadline(READY_TIMEOUT_S, now)
            client.record_request(now)
        announcement = transition_id.to_bytes(2) + commit.commit
        with_proposals = {"data": announcement, "proposals": round_.encode_for(committer)}
        for client in members:
            data = announcement if client in round_.asked else with_proposals
            self._send(client.user_id, messages.ANNOUNCE_COMMIT, data)
        for client in added:
            self._send(client.user_id, messages.WELCOME, transition_id.to_bytes(2) + commit.welcome)

    def _set_leaf(self, client: _Client, index: int, leaf: LeafNode) -> None:
        self._leaves[index] = leaf
        client.leaf_index, client.package = index, None

    def _execute(self, transition: _Transition) -> None:
        self._transition = None
        for client in transition.recipients:
            if client.leaf_index is not None:
                d = {"transition_id": self._transition_id}
                self._send(client.user_id, messages.EXECUTE_TRANSITION, d)

    def _next_transition_id(self) -> int:
        self._transition_id = self._transition_id % 0xFFFF + 1
        return self._transition_id
