// Compares the users who hold a call's keys with those whom the two gateways place in the call.

/** Keys and voice states travel separately, so they disagree briefly after each join or leave. */
const GRACE_MS = 5_000;
/** Leaves time to replace a stalled socket before media stops. */
const RESYNC_MS = 3_000;

export interface KeyHoldersListener {
  /** The gateways disagree, so one of them may have stalled. */
  resync(): void;
  /** Whether someone outside the call has held its keys for too long. */
  exposed(isExposed: boolean): void;
}

export class KeyHolders {
  private readonly listener: KeyHoldersListener;
  private code = "";
  private holders: string[] = [];
  private departed: string[] = [];
  private listed: string[] = [];
  private isListLive = false;
  /** Everyone who has been listed since the keys changed. */
  private readonly seen = new Set<string>();
  /** Each has its own grace period, so a series of leaves neither adds up nor extends one. */
  private readonly outsiders = new Map<string, { timer: ReturnType<typeof setTimeout>; isOverdue: boolean }>();
  private isExposed = false;
  private resyncedAt = -Infinity;

  constructor(listener: KeyHoldersListener) {
    this.listener = listener;
  }

  /** Record the group's privacy code, its members, and those who have left according to the voice gateway. */
  setGroup(code: string, holders: string[], departed: string[]): void {
    if (code !== this.code) this.seen.clear();
    this.code = code;
    this.holders = holders;
    this.departed = departed;
    this.update();
  }

  /** Record whom the main gateway lists. While it's disconnected, newcomers are missing, but known leaves still count. */
  setListed(userIds: string[], isLive: boolean): void {
    this.listed = userIds;
    this.isListLive = isLive;
    this.update();
  }

  close(): void {
    this.setGroup("", [], []);
  }

  private update(): void {
    for (const userId of this.listed) this.seen.add(userId);
    const isUnlisted = (userId: string) => !this.listed.includes(userId) && (this.isListLive || this.seen.has(userId));
    const outside = new Set([...this.departed, ...this.holders.filter(isUnlisted)]);
    for (const [userId, { timer }] of this.outsiders) {
      if (outside.has(userId)) continue;
      clearTimeout(timer);
      this.outsiders.delete(userId);
    }
    for (const userId of outside) if (!this.outsiders.has(userId)) this.startGrace(userId);
    const isExposed = [...this.outsiders.values()].some(({ isOverdue }) => isOverdue);
    if (isExposed === this.isExposed) return;
    this.isExposed = isExposed;
    this.listener.exposed(isExposed);
  }

  private startGrace(userId: string): void {
    const expire = () => {
      outsider.isOverdue = true;
      this.update();
    };
    const resync = () => {
      outsider.timer = setTimeout(expire, GRACE_MS - RESYNC_MS);
      // If the voice gateway has reported the leave, the key change is just slow.
      if (this.departed.includes(userId) || performance.now() - this.resyncedAt < GRACE_MS) return;
      this.resyncedAt = performance.now();
      this.listener.resync();
    };
    const outsider = { timer: setTimeout(resync, RESYNC_MS), isOverdue: false };
    this.outsiders.set(userId, outsider);
  }
}
