// One connection's side of DAVE: the key exchange, and the rule for which frames may pass.
import { type Davey, type MlsSession, pooled } from "./davey.ts";
import { CODEC, isEncrypted, isSilence, placeholder } from "./frames.ts";
import { type Bytes, DAVE_OP as OP, DAVE_VERSION, type EncryptionStatus, type Policy, type SessionEvent, type Signal } from "./protocol.ts";

/** How long a dissolved group's keys still decrypt frames in flight. */
const RETENTION_MS = 10_000;
/** Failed handshakes in a row after which the connection is replaced. */
const MAX_FAILURES = 5;
const APPEND = 0;
/** davey's errors for a welcome or commit that was on its way when we started over. */
const OUTDATED = /NoMatchingKeyPackage|PendingGroup/;

const decode = (d: unknown, field = "data"): Bytes => Uint8Array.from(atob((d as Record<string, string>)[field] ?? ""), (char) => char.charCodeAt(0));
const encode = (bytes: Iterable<number>) => ({ data: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")) });

/** Prefix at least 64 bytes with their length (RFC 9420, section 2.1.2). */
function vector(bytes: number[]): Bytes {
  const { length } = bytes;
  const prefix = length < 1 << 14 ? [0x40 | (length >> 8), length] : [0x80 | (length >> 24), length >> 16, length >> 8, length];
  return Uint8Array.from([...prefix, ...bytes]);
}

/** Return null if davey rejects its input. A trap propagates, because it leaves the module in an unknown state. */
function attempt<T>(work: () => T): T | null {
  try {
    return work();
  } catch (error) {
    if (error instanceof WebAssembly.RuntimeError) throw error;
    return null;
  }
}

/** Times are monotonic milliseconds. A method that throws has ended the session. */
export class Session {
  private readonly create: () => MlsSession;
  private readonly emit: (event: SessionEvent) => void;
  private mls: MlsSession | null = null;
  private retired: { mls: MlsSession; expiresAt: number } | null = null;
  private externalSender: Bytes | null = null;
  private readonly present: Set<string>;
  /** Includes users who have left, since a commit can predate their removal. */
  private readonly announced: Set<string>;
  private policy: Policy | null = null;
  private channelRequires = false;
  private isExposed = false;
  /** Why the server has turned encryption off. */
  private downgrade: Pick<EncryptionStatus, "reason" | "userIds"> | null = null;
  private transitionId = 0;
  private failures = 0;
  private reported = "";

  constructor(davey: Davey, userId: string, channelId: string, emit: (event: SessionEvent) => void) {
    this.create = () => new davey.DAVESession(DAVE_VERSION, userId, channelId);
    this.emit = emit;
    this.present = new Set([userId]);
    this.announced = new Set([userId]);
  }

  /** Apply a signal, and return whether rejected frames may pass now. */
  handle(signal: Signal, now: number): boolean {
    if ("required" in signal) this.channelRequires = signal.required;
    else if ("exposed" in signal) this.isExposed = signal.exposed;
    else this.receive(signal.op, signal.d, now);
    if (!this.mls && !this.downgrade) return false;
    const status = this.status();
    if (JSON.stringify(status) === this.reported) return false;
    this.reported = JSON.stringify(status);
    this.emit({ type: "status", status });
    return this.allowsPlaintext || status.code !== "";
  }

  /** Return the frame to send, or null for none. */
  encrypt(codec: number, frame: Bytes): Bytes | null {
    // Chromium passes empty frames during pauses.
    if (this.allowsPlaintext || !frame.length) return frame;
    const { mls } = this;
    return (mls?.ready && !this.isExposed && attempt(() => mls.encrypt(Number(codec !== CODEC.OPUS), codec, pooled(frame)))) || placeholder(frame, codec);
  }

  /** Return the frame to play, or null for none. */
  decrypt(userId: string | undefined, isVideo: boolean, frame: Bytes, now: number): Bytes | null {
    if (!isEncrypted(frame)) return this.allowsPlaintext || (!isVideo && isSilence(frame)) ? frame : null;
    if (this.retired && now > this.retired.expiresAt) this.retired = null;
    // One plain video frame in 70,000 ends like an encrypted one.
    if (isVideo && this.allowsPlaintext && !this.retired) return frame;
    const open = (mls?: MlsSession | null) => (userId && mls?.ready ? attempt(() => mls.decrypt(userId, Number(isVideo), pooled(frame))) : null);
    return open(this.mls) ?? open(this.retired?.mls);
  }

  private get allowsPlaintext(): boolean {
    return this.downgrade !== null && !this.channelRequires && this.policy?.mode !== "required";
  }

  private status(): EncryptionStatus {
    const { mls, present } = this;
    if (this.downgrade) return { state: this.allowsPlaintext ? "unencrypted" : "blocked", code: "", ...this.downgrade };
    if (!mls?.ready) return { state: "encrypted", code: "", reason: null, userIds: [], awaitsKeys: present.size > 1 };
    const userIds = mls.getUserIds();
    const departedIds = userIds.filter((userId) => !present.has(userId));
    return { state: this.isExposed ? "exposed" : "encrypted", code: mls.voicePrivacyCode, reason: null, userIds, departedIds, awaitsKeys: false };
  }

  private receive(op: number, d: unknown, now: number): void {
    switch (op) {
      case OP.POLICY:
        this.policy = d as Policy;
        if (!this.policy.encrypted) this.turnOff(now);
        return;
      case OP.SESSION:
        // A server without DAVE sends no policy.
        if (!this.policy && !this.mls) this.turnOff(now);
        return;
      case OP.JOINED:
        for (const userId of (d as { user_ids: string[] }).user_ids) {
          this.present.add(userId);
          this.announced.add(userId);
        }
        return;
      case OP.LEFT:
        this.present.delete((d as { user_id: string }).user_id);
        return;
      case OP.PREPARE_TRANSITION:
        if ((d as { protocol_version: number }).protocol_version === 0) this.turnOff(now);
        return;
      case OP.PREPARE_EPOCH:
        this.downgrade = null;
        return this.restart(now);
      case OP.EXTERNAL_SENDER:
        this.externalSender = decode(d);
        return this.mls?.setExternalSender(this.externalSender);
      case OP.PROPOSALS:
        return this.step((mls) => this.commit(mls, decode(d)), now);
      case OP.COMMIT:
      case OP.WELCOME:
        this.storeProposals(decode(d, "proposals"));
        return this.step((mls) => this.enterEpoch(mls, op, decode(d)), now);
    }
  }

  /** Run a step of the handshake. If it fails, ask to be added to the group afresh. */
  private step(work: (mls: MlsSession) => void, now: number): void {
    const { mls } = this;
    if (!mls || attempt(() => work(mls)) !== null) return;
    this.failures += 1;
    if (this.failures > MAX_FAILURES) throw new Error("key exchange keeps failing");
    this.send(OP.INVALID_COMMIT, { transition_id: this.transitionId });
    // Keys from a rejected epoch aren't retained.
    this.mls = null;
    this.restart(now, this.externalSender);
  }

  private commit(mls: MlsSession, data: Bytes): void {
    const { commit, welcome } = mls.processProposals(data[0] ?? 0, data.slice(1), [...this.present]);
    if (commit) this.send(OP.COMMIT_WELCOME, encode([...commit, ...(welcome ?? [])]));
  }

  /**
   * Accept the proposals of another member's commit. davey would also make a commit, which stalls
   * all media, but a stray byte at the end stops it short. If it rejects a proposal, the commit fails.
   */
  private storeProposals(proposals: Bytes): void {
    if (proposals.length) attempt(() => this.mls?.processProposals(APPEND, vector([...proposals, 0]), [...this.announced]));
  }

  /** davey switches the sending key at once, so there is nothing left to do when the server executes the transition. */
  private enterEpoch(mls: MlsSession, op: number, data: Bytes): void {
    this.transitionId = new DataView(data.buffer).getUint16(0);
    try {
      if (op === OP.COMMIT) mls.processCommit(data.slice(2));
      else mls.processWelcome(data.slice(2));
    } catch (error) {
      // Starting over again would outdate the next welcome too.
      if (!mls.ready && OUTDATED.test(String(error))) return;
      throw error;
    }
    // davey checks the users in proposals, but not those in the resulting group.
    const members = mls.getUserIds();
    if (new Set(members).size < members.length || members.some((userId) => !this.announced.has(userId))) throw new Error("unexpected group member");
    this.failures = 0;
    this.send(OP.TRANSITION_READY, { transition_id: this.transitionId });
  }

  private restart(now: number, externalSender: Bytes | null = null): void {
    this.retire(now);
    this.mls = this.create();
    this.send(OP.KEY_PACKAGE, encode(this.mls.getSerializedKeyPackage()));
    if (externalSender) this.mls.setExternalSender(externalSender);
  }

  private turnOff(now: number): void {
    this.retire(now);
    this.downgrade = { reason: this.policy?.reason ?? null, userIds: this.policy?.user_ids ?? [] };
  }

  private retire(now: number): void {
    if (this.mls?.ready) this.retired = { mls: this.mls, expiresAt: now + RETENTION_MS };
    this.mls = null;
  }

  private send(op: number, d: unknown): void {
    this.emit({ type: "send", op, d });
  }
}
