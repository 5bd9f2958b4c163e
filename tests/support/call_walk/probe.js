// Gives a page recognizable media, presses its call controls, and reports what it plays. Runs after `MEDIA`.
(tones) => {
  const BITS = 16;
  const CLOCK_BITS = 4;
  const CONTROLS = `:is([aria-label^="Call in"], section[aria-label=Voice], [role=menu])
    :is(button, input, select, [role^=menuitem])`;
  const probe = (window.probe = { next: {}, errors: [], sessions: 0 });
  const captures = new Map();
  const analysers = new Map();
  let context;
  const audio = () => (context ??= new AudioContext());
  const labelOf = (control) => (control.ariaLabel ?? control.textContent).trim();
  const labels = new Set();
  const noteControls = () => document.querySelectorAll(CONTROLS).forEach((control) => labels.add(labelOf(control)));
  const ascending = (numbers) => numbers.sort((a, b) => a - b);

  function tone(frequency) {
    const oscillator = new OscillatorNode(audio(), { frequency });
    const output = oscillator.connect(new GainNode(audio(), { gain: 0.25 })).connect(audio().createMediaStreamDestination());
    oscillator.start();
    const [track] = output.stream.getTracks();
    track.stop = () => {
      MediaStreamTrack.prototype.stop.call(track);
      oscillator.stop();
    };
    return track;
  }

  /** Return a video of black and white bars, which spell its ID and a frame counter. */
  function barcode(id) {
    const canvas = Object.assign(document.createElement("canvas"), { width: 16 * BITS, height: 64 });
    const pen = canvas.getContext("2d");
    const [track] = canvas.captureStream().getTracks();
    let frame = 0;
    const draw = () => {
      const code = (id << CLOCK_BITS) + (frame++ % 2 ** CLOCK_BITS);
      for (let bit = 0; bit < BITS; bit += 1) {
        pen.fillStyle = (code >> bit) & 1 ? "white" : "black";
        pen.fillRect(16 * bit, 0, 16, canvas.height);
      }
      if (track.readyState === "live") setTimeout(draw, 150);
    };
    draw();
    captures.set(id, track);
    return track;
  }

  const scanner = new OffscreenCanvas(BITS, 1).getContext("2d", { willReadFrequently: true });
  scanner.imageSmoothingEnabled = false;
  function scan(video) {
    if (!video.videoWidth) return [0, 0];
    scanner.drawImage(video, 0, 0, BITS, 1);
    const { data } = scanner.getImageData(0, 0, BITS, 1);
    let code = 0;
    for (let bit = 0; bit < BITS; bit += 1) code |= (data[4 * bit] > 127) << bit;
    return [code >> CLOCK_BITS, code % 2 ** CLOCK_BITS];
  }

  function tonesOf(player) {
    if (!player.srcObject) analysers.get(player)?.source.disconnect();
    if (!player.srcObject || player.muted || player.paused || !player.volume) return [];
    if (!analysers.has(player)) {
      const [track] = player.srcObject.getTracks();
      const receiver = connections.flatMap((pc) => pc.getReceivers()).find((candidate) => candidate.track === track);
      // Most slots stay empty, and each analyser costs CPU time.
      if (receiver?.getSynchronizationSources().length === 0) return [];
      const source = audio().createMediaStreamSource(player.srcObject);
      analysers.set(player, { source, analyser: source.connect(new AnalyserNode(audio(), { smoothingTimeConstant: 0 })) });
    }
    const { analyser } = analysers.get(player);
    const levels = new Float32Array(analyser.frequencyBinCount);
    analyser.getFloatFrequencyData(levels);
    return tones.filter((hertz) => levels[Math.round((hertz * analyser.fftSize) / audio().sampleRate)] > -45);
  }

  Object.assign(navigator.mediaDevices ?? {}, {
    getUserMedia: async (wanted) => new MediaStream([wanted.audio ? tone(probe.next.microphone) : barcode(probe.next.camera)]),
    getDisplayMedia: async () => {
      const { screen, screenTone } = probe.next;
      return new MediaStream([barcode(screen), ...(screenTone ? [tone(screenTone)] : [])]);
    },
  });

  // Chromium's software H.264 stands in for a GPU, which on Windows and macOS has only this profile.
  navigator.mediaCapabilities.encodingInfo = async ({ video }) => ({
    supported: true,
    powerEfficient: navigator.userAgent.includes("Chrome/") && video.contentType.includes("42001f"),
  });

  // The WebSocket fallback draws decoded frames on a canvas, which thereby learns their codec.
  window.VideoDecoder = class extends VideoDecoder {
    constructor({ output, error }) {
      super({ output: (frame) => output(Object.assign(frame, { codec: this.codec })), error });
    }
    configure(config) {
      this.codec = config.codec === "vp8" ? "VP8" : "H264";
      super.configure(config);
    }
  };
  const { drawImage } = CanvasRenderingContext2D.prototype;
  CanvasRenderingContext2D.prototype.drawImage = function (image, ...position) {
    this.canvas.codec = image.codec;
    drawImage.call(this, image, ...position);
  };

  /** Return the watched screen's codec and frame counter, if it shows this ID. */
  probe.watched = async (id) => {
    const video = document.querySelector("li[data-kind=screen][data-ssrc] video");
    if (!video) return null;
    const [track] = video.srcObject.getTracks();
    const receiver = connections.flatMap((pc) => pc.getReceivers()).find((candidate) => candidate.track === track);
    const stats = (await receiver?.getStats()) ?? new Map();
    const inbound = [...stats.values()].find(({ type }) => type === "inbound-rtp");
    const [shown, frame] = scan(video);
    return shown === id ? [stats.get(inbound?.codecId)?.mimeType.slice(6) ?? track.canvas?.codec, frame] : null;
  };

  /** Click a control, or return false if it isn't there. `next` describes the media that devices deliver from now on. */
  probe.press = (pattern, next) => {
    probe.next = next;
    noteControls();
    const matches = (control) => control.ariaChecked !== "true" && labelOf(control).match(`^(${pattern})$`);
    const control = [...document.querySelectorAll(`${CONTROLS}, header button, nav a, [data-corner] button`)].find(matches);
    control?.click();
    return Boolean(control);
  };

  /** End a capture from outside the page, like the browser's own "Stop sharing". */
  probe.end = (id) => {
    captures.get(id).stop();
    captures.get(id).onended();
  };

  // Painting videos without a GPU costs more than the call itself.
  addEventListener("DOMContentLoaded", () => (document.body.style.opacity = 0));

  const { send } = WebSocket.prototype;
  WebSocket.prototype.send = function (data) {
    if (this.url.includes("/voice") && data.startsWith?.('{"op":0,')) probe.sessions += 1;
    send.call(this, data);
  };

  probe.voiceSockets = () => sockets.filter(({ url }) => url.includes("/voice")).length;

  // The client recovers from a failed negotiation, which would hide it.
  let failing;
  probe.failOnce = (method) => (failing = method);
  for (const method of ["createOffer", "setLocalDescription", "setRemoteDescription"]) {
    const original = RTCPeerConnection.prototype[method];
    RTCPeerConnection.prototype[method] = async function (...args) {
      if (failing === method) {
        failing = null;
        throw new DOMException("Injected", "OperationError");
      }
      return original.apply(this, args).catch((error) => {
        if (this.signalingState !== "closed") probe.errors.push(error.message);
        throw error;
      });
    };
  }

  /** Replace the server's ICE candidates with these ports on loopback. `probe.blocksTcp` removes those for TCP. */
  probe.redirect = (ports) => {
    window.RTCPeerConnection = class extends RTCPeerConnection {
      setRemoteDescription({ type, sdp }) {
        const lead = (_, start, protocol, end) =>
          probe.blocksTcp && protocol === "tcp" ? "" : `${start} 127.0.0.1 ${ports[protocol]}${end}`;
        if (sdp.includes("a=ice-lite")) sdp = sdp.replace(/^(a=candidate:\S+ 1 (udp|tcp) \S+) \S+ \d+(.*\r\n)/gm, lead);
        return super.setRemoteDescription({ type, sdp });
      }
    };
  };

  /** Return what carries the media to the server: "udp", "tcp" or "websocket". Null while WebRTC has no path. */
  probe.route = async () => {
    const pc = connections.findLast((one) => one.connectionState !== "closed" && one.getReceivers().length > 4);
    if (!pc) return "websocket";
    // Firefox never answers if the connection closes meanwhile.
    const stats = await Promise.race([pc.getStats(), new Promise((done) => setTimeout(done, 1000, new Map()))]);
    const all = [...stats.values()];
    const selectedId = all.find(({ type }) => type === "transport")?.selectedCandidatePairId;
    const pair = all.find(({ id, selected }) => selected || id === selectedId);
    return pc.connectionState === "connected" ? (stats.get(pair?.localCandidateId)?.protocol ?? null) : null;
  };

  /** Start listening for a tone. `probe.stopTiming()` returns its longest gap in milliseconds, once it's back. */
  probe.timeSilence = (hertz) => {
    let heardAt = performance.now();
    let longest = 0;
    let lastPacket;
    const timer = setInterval(() => {
      const player = players.find((one) => tonesOf(one).includes(hertz));
      if (!player) return;
      // WebRTC's concealment can prolong a steady tone, so a new packet must have been played too.
      const [track] = player.srcObject.getTracks();
      const receiver = connections.flatMap((pc) => pc.getReceivers()).find((candidate) => candidate.track === track);
      const packet = receiver?.getSynchronizationSources()[0]?.rtpTimestamp;
      if (receiver && packet === lastPacket) return;
      lastPacket = packet;
      longest = Math.max(longest, performance.now() - heardAt);
      heardAt = performance.now();
    }, 40);
    probe.stopTiming = () => {
      if (longest < 300) return 0;
      clearInterval(timer);
      return Math.round(longest);
    };
  };

  /**
   * Stop all timers and events for a while, and then move the clock on by ten minutes.
   * After 15, the call would lose its video, unless the server's unchanged clock had corrected the page's first.
   */
  probe.sleep = (ms) =>
    void setTimeout(() => {
      for (const until = performance.now() + ms; performance.now() < until; );
      const { now } = Date;
      Date.now = () => now() + 600_000;
    });

  /** Return the labels of all controls that the page has shown. */
  probe.controls = () => [...labels];

  probe.observe = () => {
    noteControls();
    const videos = [...document.querySelectorAll('[aria-label^="Call in"] video')];
    const frames = videos.map(scan);
    return {
      state: {
        phase: document.querySelector("[data-voice]")?.dataset.voice ?? null,
        hears: ascending(players.flatMap(tonesOf)),
        sees: ascending(frames.map(([id]) => id)),
        captures: ascending([...captures.keys()].filter((id) => captures.get(id).readyState === "live")),
        screens: document.querySelectorAll("li[data-kind=screen]").length,
      },
      frames,
      // The server pauses tiles that the layout leaves out.
      hidden: frames.filter((_, index) => !videos[index].checkVisibility()).map(([id]) => id),
      errors: probe.errors,
    };
  };
}
