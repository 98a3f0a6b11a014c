// When a request fails, the page keeps its last answer. This file keeps such an answer from passing for the present.
import { useSession } from "./live.js";
import { useContext } from "./third_party/hooks.js";
import { createContext, h } from "./third_party/preact.js";

/** @typedef {import("./third_party/preact.js").ComponentChildren} Children */

const FailedContext = createContext(false);

/** Whether what is being drawn comes from an old answer, because its own request or the whole connection has failed. */
export function useIsStale() {
  const hasFailed = useContext(FailedContext);
  return useSession().offline || hasFailed;
}

/** @param {{hasFailed: boolean, content: unknown}} props */
const DrawnFrom = ({ hasFailed, content }) =>
  h(FailedContext.Provider, { value: useContext(FailedContext) || hasFailed }, /** @type {Children} */ (content));

/** Marks content as stale while any of the requests that it shows is failing. @param {Loaded<unknown>[]} sources @param {unknown} content */
export const drawnFrom = (sources, content) => h(DrawnFrom, { hasFailed: sources.some(({ error }) => error), content });

/** @param {{live: unknown, otherwise: unknown}} props */
const IfLive = ({ live, otherwise }) => /** @type {Children} */ (useIsStale() ? otherwise : live);

/** For what is true only at present, such as the time left. @param {unknown} live @param {unknown} otherwise */
export const ifLive = (live, otherwise = "unknown") => h(IfLive, { live, otherwise });
