// Keeps a step's value on this machine if the board has no room for it, so that a later attempt need not run the step.
//
// The board gets a note with the value's hash, as a small step of its own. Whatever would have deleted the real step deletes the note,
// such as a new input or --forget-steps. So the value is up to date for as long as the note exists.
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import type { Member } from "./getters.js";
import { decode, Encoded, encode } from "./json.js";
import { hashOf, KeptPlace } from "./kept-place.js";
import type { Lease } from "./lease.js";
import { BEST_EFFORT } from "./session.js";

export type StepValue = { value: unknown; encoded: Encoded; members: Member[] };

export class KeptStep {
  readonly note: string;
  readonly place: KeptPlace;

  constructor(
    private readonly lease: Lease,
    name: string,
  ) {
    this.note = `__kept__/${hashOf(name)}`;
    this.place = new KeptPlace([lease.session.board, lease.session.incarnation, lease.grant.key, name]);
  }

  /** If the folder is full with this value, it throws StopWork, because no more jobs should be paid for. */
  async keep({ encoded, members }: StepValue): Promise<void> {
    const { lease, place } = this;
    const texts = [encoded.text, encode(members)] as const;
    await place.make();
    await writeFile(join(place.path, "value.json"), texts[0]);
    await writeFile(join(place.path, "members.json"), texts[1]);
    const body = { steps: [{ name: this.note, value: hashOf(texts) }] };
    await lease.session.send("POST", `claims/${lease.grant.lease}/steps`, { ...BEST_EFFORT, body }).then(
      () => (lease.keepsOutput = true),
      () => {}, // Without the note, only a person can use the value.
    );
    await place.count(Buffer.byteLength(texts.join("")));
  }

  /** Returns the kept value if it is up to date. */
  async find(): Promise<StepValue | undefined> {
    if (!(await this.place.exists())) return undefined;
    const read = (name: string) => readFile(join(this.place.path, name), "utf8").catch(() => ""); // Then the hash differs.
    const texts = [await read("value.json"), await read("members.json")] as const;
    const { steps } = await this.lease.send("GET", "steps", { query: { name: [this.note] }, signal: this.lease.job.signal });
    if (steps[0]?.value !== hashOf(texts)) return undefined;
    // The brackets are needed because `decode` misses a bigint at the very start of a text.
    return { value: decode(`[${texts[0]}]`)[0], encoded: new Encoded(texts[0]), members: decode(texts[1]) as Member[] };
  }
}
