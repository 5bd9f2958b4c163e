// Runs before the scripts of each page in the `speech` benchmark.
const BITS = 14;
const TICK_MS = 2;
const PERIOD_MS = TICK_MS << BITS;

/** Return video that shows the clock as a bar code. */
function clockVideo() {
  const canvas = Object.assign(document.createElement("canvas"), { width: 480, height: 270 });
  const context = canvas.getContext("2d");
  const width = canvas.width / BITS;
  setInterval(() => {
    const ticks = Math.floor((Date.now() % PERIOD_MS) / TICK_MS);
    for (let bit = 0; bit < BITS; bit += 1) {
      context.fillStyle = (ticks >> bit) & 1 ? "white" : "black";
      context.fillRect(bit * width, 0, width + 1, canvas.height);
    }
  }, 1000 / 30);
  return canvas.captureStream().getVideoTracks()[0];
}

const openDevice = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
window.openMicrophone = () =>
  openDevice({ audio: { echoCancellation: false, noiseSuppression: false, autoGainControl: false, channelCount: 1 } });
navigator.mediaDevices.getUserMedia = async (wanted) => (wanted.video ? new MediaStream([clockVideo()]) : openDevice(wanted));
navigator.mediaDevices.getDisplayMedia = async () => new MediaStream([clockVideo(), ...(await openMicrophone()).getTracks()]);

/** Return the age of the picture that the page shows, or null without one. */
window.pictureDelayMs = async () => {
  const video = [...document.querySelectorAll("video")].find((each) => each.videoWidth && each.checkVisibility());
  if (!video) return null;
  await new Promise((done) => {
    video.requestVideoFrameCallback(done);
    setTimeout(done, 200);
  });
  const now = Date.now();
  const context = new OffscreenCanvas(BITS * 3, 1).getContext("2d", { willReadFrequently: true });
  context.drawImage(video, 0, 0, BITS * 3, 1);
  let ticks = 0;
  for (let bit = 0; bit < BITS; bit += 1) if (context.getImageData(bit * 3 + 1, 0, 1, 1).data[1] > 127) ticks |= 1 << bit;
  return (now - ticks * TICK_MS) % PERIOD_MS;
};

/** Return the counters of the audio stream that has received the most. */
window.audioCounters = async () => {
  const reports = await Promise.all(connections.filter((each) => each.connectionState !== "closed").map((each) => each.getStats()));
  const streams = reports.flatMap((report) => [...report.values()]).filter((each) => each.type === "inbound-rtp" && each.kind === "audio");
  return streams.toSorted((a, b) => b.packetsReceived - a.packetsReceived)[0] ?? {};
};
