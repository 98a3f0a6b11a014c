// Finding the page of a list that has the row to which a link points.

/**
 * Loads the newest page of a list of numbered rows. If that lacks the row `wanted`, it loads a page that has it, if any does.
 * The page's member `before` is the cursor that was used.
 * @template T
 * @param {(before?: number) => Promise<T>} load @param {(page: T) => number[]} numbersOf @param {number} wanted 0 for none.
 * @param {number} size The most rows on a page.
 * @returns {Promise<T & {before?: number}>}
 */
export async function pageWith(load, numbersOf, wanted, size) {
  const newest = { ...(await load()), before: undefined };
  if (!wanted || numbersOf(newest).includes(wanted)) return newest;
  // The first try also shows what came after the row. A page of large rows is cut short, and then only the second has the row.
  for (const before of [wanted + size / 2, wanted + 1]) {
    const page = await load(before);
    if (numbersOf(page).includes(wanted)) return { ...page, before };
  }
  return newest;
}
