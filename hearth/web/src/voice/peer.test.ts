import { afterEach, expect, test, vi } from "vitest";
import type { Encryption } from "./dave/encryption.ts";
import { Peer } from "./peer.ts";

const description = (direction: string) => `m=video\r\na=mid:1\r\na=${direction}\r\nm=video\r\na=mid:10\r\na=sendonly\r\n`;
const ANSWER = description("recvonly");

afterEach(() => vi.unstubAllGlobals());

/** Return a peer whose first offer awaits its answer. */
async function start() {
  let sections = 0;
  const pc = {
    signalingState: "have-local-offer",
    localDescription: { sdp: description("sendonly") },
    createOffer: vi.fn(() => Promise.resolve({})),
    setLocalDescription: vi.fn(),
    setRemoteDescription: vi.fn(),
    addTransceiver: (kind: string, { direction }: RTCRtpTransceiverInit) => ({
      mid: String(sections++),
      direction,
      receiver: { track: { kind } },
      sender: { replaceTrack: vi.fn(), getParameters: () => ({ encodings: [] }) },
    }),
  };
  vi.stubGlobal("RTCPeerConnection", function () {
    return pc;
  });
  const listener = { offer: vi.fn(), state: vi.fn(), heard: vi.fn(), failed: vi.fn() };
  const peer = new Peer([], { protect: vi.fn() } as unknown as Encryption, listener);
  await peer.start(null, null, null);
  listener.offer.mockClear();
  return { pc, peer, listener };
}

test.each(["createOffer", "setLocalDescription"] as const)("a failure of %s doesn't block the next offer", async (method) => {
  const { pc, peer, listener } = await start();
  await peer.answer(ANSWER);
  pc[method].mockRejectedValueOnce(new Error("rejected"));
  await peer.negotiate();
  expect(listener.failed).toHaveBeenCalledOnce();
  await peer.negotiate();
  expect(listener.offer).toHaveBeenCalledOnce();
});

test("a rejected answer doesn't block the next offer", async () => {
  const { pc, peer, listener } = await start();
  pc.setRemoteDescription.mockRejectedValueOnce(new Error("rejected"));
  await expect(peer.answer(ANSWER)).rejects.toThrow("rejected");
  await peer.negotiate();
  expect(listener.offer).toHaveBeenCalledOnce();
});

test("an ICE restart waits for the pending answer", async () => {
  const { pc, peer } = await start();
  await peer.negotiate(true);
  await peer.answer(ANSWER);
  expect(pc.createOffer).toHaveBeenLastCalledWith({ iceRestart: true });
});

test("a camera that is quickly turned on and off is inactive, but only for the server", async () => {
  const { pc, peer, listener } = await start();
  await Promise.all([peer.showCamera({ getVideoTracks: () => [{}] } as MediaStream), peer.showCamera(null)]);
  await peer.answer(ANSWER);
  expect(peer.shown()).toEqual([{ type: "video", mid: "1", active: false }]);
  expect(listener.offer).toHaveBeenLastCalledWith(description("inactive"));
  await peer.answer(description("inactive"));
  expect(pc.setRemoteDescription).toHaveBeenLastCalledWith({ type: "answer", sdp: ANSWER });
});
