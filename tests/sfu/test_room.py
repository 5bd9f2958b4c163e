"""Rooms: which participants receive a packet, without a real transport."""

from hearth.core.voice.ports import MICROPHONE, MediaPermissions
from hearth.sfu.room import Peer
from hearth.sfu.sfu import Sfu
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener


class RecordingTransport:
    """A transport that keeps received packets."""

    def __init__(self) -> None:
        self.packets: list[tuple[int, int, bytes]] = []
        self.forgotten: list[int] = []
        self.closed = False

    def send_audio(
        self, source: Peer, sequence: int, timestamp: int, marker: bool, payload: bytes
    ) -> None:
        self.packets.append((source.user_id, sequence, payload))

    def forget(self, source: Peer) -> None:
        self.forgotten.append(source.user_id)

    def tick(self, now: float) -> None:
        pass

    def close(self) -> None:
        self.closed = True


def joined(
    sfu: Sfu, room_id: int, user_id: int, may: MediaPermissions = ALL_PERMISSIONS
) -> tuple[Peer, RecordingTransport]:
    peer, kept = sfu.join(room_id, user_id, may), RecordingTransport()
    peer.bot = kept
    return peer, kept


async def test_a_packet_goes_to_all_other_participants_of_its_room():
    sfu = Sfu(RecordingListener())
    one, of_one = joined(sfu, 1, 11)
    _, of_two = joined(sfu, 1, 12)
    _, of_deaf = joined(sfu, 1, 13, ALL_PERMISSIONS._replace(audio_out=False))
    _, of_other = joined(sfu, 2, 14)
    one.receive_bot_audio(7, 960, False, b"opus")
    assert of_two.packets == [(11, 7, b"opus")]
    assert of_one.packets == of_deaf.packets == of_other.packets == []
    sfu.close()


async def test_revoking_speech_applies_from_the_next_packet():
    sfu = Sfu(RecordingListener())
    one, _ = joined(sfu, 1, 11)
    _, of_two = joined(sfu, 1, 12)
    one.receive_bot_audio(1, 0, False, b"a")
    one.set_permissions(ALL_PERMISSIONS._replace(audio_in=False))
    one.receive_bot_audio(2, 960, False, b"b")
    one.set_permissions(ALL_PERMISSIONS)
    one.receive_bot_audio(3, 1920, False, b"c")
    assert [packet[2] for packet in of_two.packets] == [b"a", b"c"]
    sfu.close()


async def test_closed_participants_and_empty_rooms_are_removed():
    sfu = Sfu(RecordingListener())
    one, of_one = joined(sfu, 1, 11)
    two, of_two = joined(sfu, 1, 12)
    one.close()
    one.close()
    one.receive_bot_audio(1, 0, False, b"a")
    assert of_one.closed
    assert of_two.forgotten == [11]
    assert of_two.packets == []
    assert list(sfu.peers(1)) == [two]
    two.close()
    assert list(sfu.peers(1)) == []
    assert sfu.rooms == {}


async def test_the_first_loud_packet_reports_a_speaker():
    listener = RecordingListener()
    sfu = Sfu(listener)
    one = sfu.join(1, 11, ALL_PERMISSIONS)
    for number in (1, 2):
        one.receive_bot_audio(number, number * 960, False, b"loud")
    assert listener.spoken == [(11, MICROPHONE)]
    # Bots report their speaking state themselves.
    bot, _ = joined(sfu, 1, 12)
    bot.receive_bot_audio(1, 960, False, b"loud")
    assert listener.spoken == [(11, MICROPHONE)]
    sfu.close()
