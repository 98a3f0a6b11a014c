// Moves small files side by side, so that they do not each cost a round trip.

const MAX_FILES = 8;
/** A thin link carries this much within the time that one request gets, and has room left for the renewals of leases. */
const MAX_BYTES = 1 << 20;

/** The files that are under way in this process. Its jobs share one link, and one limit on open files. */
const moving = { files: 0, bytes: 0 };

/**
 * Begins the files in their order, and returns what `move` has made of each. Every call may move one file of any size, so that none is
 * held up by another. After a failure no file begins, and the call throws once the others have ended, so that it leaves nothing running.
 */
export async function sideBySide<File, Moved>(
  files: readonly File[],
  sizeOf: (file: File) => number,
  move: (file: File) => Promise<Moved>,
): Promise<Moved[]> {
  const moved: Moved[] = [];
  const failures: unknown[] = [];
  const running = new Set<Promise<void>>();
  const hasRoom = (bytes: number) => moving.files < MAX_FILES && moving.bytes + bytes <= MAX_BYTES;
  async function moveOne(file: File, index: number): Promise<void> {
    moving.files++;
    moving.bytes += sizeOf(file);
    try {
      moved[index] = await move(file);
    } catch (error) {
      failures.push(error);
    } finally {
      moving.files--;
      moving.bytes -= sizeOf(file);
    }
  }

  for (const [index, file] of files.entries()) {
    while (running.size && !hasRoom(sizeOf(file))) await Promise.race(running);
    if (failures.length) break;
    const one: Promise<void> = moveOne(file, index).finally(() => running.delete(one));
    running.add(one);
  }
  await Promise.all(running);
  if (failures.length) throw failures[0];
  return moved;
}
