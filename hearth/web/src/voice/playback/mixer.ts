// Plays Web Audio in Chromium so that its echo canceller hears it (docs/develop/design/voice.md).
import { Output } from "./output.ts";

export type RoutableContext = AudioContext & { setSinkId(id: string): Promise<void> };

/** Return whether the echo canceller hears only WebRTC tracks, as on Android phones without one of their own. */
async function needsLoopback(): Promise<boolean> {
  if (!/android/i.test(navigator.userAgent)) return false;
  const devices = (await navigator.mediaDevices.enumerateDevices()) as Partial<InputDeviceInfo>[];
  return !devices.some((device) => (device.getCapabilities?.().echoCancellation as unknown[] | undefined)?.includes("all"));
}

/** The shared output of all players in one context. */
export class Mixer {
  private static readonly byContext = new WeakMap<RoutableContext, Mixer>();
  readonly input: GainNode;
  private readonly context: RoutableContext;
  private loopback: { output: Output; peers: RTCPeerConnection[] } | null = null;
  private deviceId = "";
  private players = 0;

  private constructor(context: RoutableContext) {
    this.context = context;
    this.input = new GainNode(context);
    this.input.connect(context.destination);
    // Without the loopback, the call still plays.
    this.startLoopback().catch(() => {});
  }

  /** Return the context's mixer. Call `release` when done. */
  static acquire(context: RoutableContext): Mixer {
    const mixer = Mixer.byContext.get(context) ?? new Mixer(context);
    Mixer.byContext.set(context, mixer);
    mixer.players += 1;
    return mixer;
  }

  setDevice(deviceId: string): void {
    this.context.setSinkId(deviceId).catch(() => {});
    this.deviceId = deviceId;
    this.loopback?.output.setDevice(deviceId);
  }

  release(): void {
    this.players -= 1;
    if (this.players) return;
    Mixer.byContext.delete(this.context);
    this.input.disconnect();
    this.loopback?.output.close();
    for (const peer of this.loopback?.peers ?? []) peer.close();
  }

  /** Play through a WebRTC connection within the page, for as long as it's connected. */
  private async startLoopback(): Promise<void> {
    if (!(await needsLoopback()) || !this.players) return;
    const { context, input } = this;
    const [sender, receiver] = [new RTCPeerConnection(), new RTCPeerConnection()];
    const output = new Output(new MediaStream([receiver.addTransceiver("audio", { direction: "recvonly" }).receiver.track]));
    output.setDevice(this.deviceId);
    this.loopback = { output, peers: [sender, receiver] };
    const destination = context.createMediaStreamDestination();
    for (const track of destination.stream.getTracks()) sender.addTrack(track);
    sender.onicecandidate = ({ candidate }) => void receiver.addIceCandidate(candidate).catch(() => {});
    receiver.onicecandidate = ({ candidate }) => void sender.addIceCandidate(candidate).catch(() => {});
    const negotiate = async () => {
      await receiver.setLocalDescription(await receiver.createOffer({ iceRestart: true }));
      // The default bitrate would audibly degrade audio that has been encoded once already.
      const sdp = (receiver.localDescription?.sdp ?? "").replace("useinbandfec=1", "maxaveragebitrate=128000");
      await sender.setRemoteDescription({ type: "offer", sdp });
      await sender.setLocalDescription();
      await receiver.setRemoteDescription(sender.localDescription as RTCSessionDescription);
    };
    receiver.onconnectionstatechange = () => {
      const connected = receiver.connectionState === "connected";
      input.disconnect();
      input.connect(connected ? destination : context.destination);
      output.element.muted = !connected;
      // The phone has changed networks, and with it the address of both ends.
      if (receiver.connectionState === "disconnected") negotiate().catch(() => {});
    };
    await negotiate();
  }
}
