// A media element that plays a stream on a chosen device. It starts muted.
import { keepPlaying } from "./resume.ts";

export class Output {
  readonly element = new Audio();
  private readonly release = keepPlaying(this.element);

  constructor(stream: MediaStream) {
    this.element.muted = true;
    this.element.srcObject = stream;
    this.element.play().catch(() => {});
  }

  setDevice(deviceId: string): void {
    if ("setSinkId" in this.element) this.element.setSinkId(deviceId).catch(() => {});
  }

  close(): void {
    this.release();
    this.element.pause();
    this.element.srcObject = null;
  }
}
