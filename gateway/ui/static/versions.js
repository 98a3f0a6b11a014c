// The versions of a shared file or of a phase's data. `name` is the reference without a version, such as file:f-3 or phase:draft.
import { asProblem } from "./api.js";
import { moment, sharedPath, visible } from "./format.js";
import { useLive, useSession } from "./live.js";
import { pageWith } from "./paging.js";
import { hrefWith } from "./route.js";
import { card, html, show, table, valueBlock, warnings } from "./widgets.js";

const PAGE = 20;

/**
 * Shows exactly one version. `newest` is missing if the file was deleted.
 * @param {{name: string, version: number | string, newest?: number}} props
 */
export function OneVersion({ name, version, newest }) {
  /** @type {Loaded<{entry?: Entry}>} */
  const loaded = useLive(
    (get) =>
      get(`keys/${name}@${version}`).then(
        (entry) => ({ entry }),
        (error) => (asProblem(error).status === 404 ? {} : Promise.reject(error)),
      ),
    [name, version],
    { on: newest ?? "once" },
  );
  return show(loaded, ({ entry }) => {
    if (!entry) {
      const why = newest !== undefined && Number(version) > newest ? "has no" : "no longer keeps";
      return html`<article><p class="notice warn">The board ${why} version ${visible(String(version))} of ${visible(name)}.</p></article>`;
    }
    const isReplaced = newest !== undefined && entry.version < newest;
    return html`<article>
      <header><b>Version ${entry.version} by ${entry.author}</b><small>${moment(entry.time)}</small></header>
      ${isReplaced && html`<p class="notice warn"><span>This is an earlier version. <a href=${hrefWith({ version: "" })}>Show version ${newest}</a></span></p>`}
      ${warnings(entry)}${valueBlock(entry.value)}
    </article>`;
  });
}

/** @param {{name: string, newest?: number, keep: Params}} props `keep` has the parameters of the URL that name the file or phase. */
export function VersionList({ name, newest, keep }) {
  const { version, before } = useSession().params;
  /** @type {(get: Get, cursor?: number | string) => Promise<Answer<"getHistory">>} */
  const load = (get, cursor) => get(`history/${name}`, { limit: PAGE, before_version: cursor, values: "false" });
  /** @param {Answer<"getHistory">} page */
  const numbersOf = (page) => page.versions.map((v) => v.version);
  /** @type {Loaded<Answer<"getHistory"> & {before?: number}>} */
  const loaded = useLive(
    (get) => (before ? load(get, before) : pageWith((cursor) => load(get, cursor), numbersOf, Number(version ?? 0), PAGE)),
    [name, before],
    { on: `${newest} ${version}` },
  );
  /** @param {Version} v */
  const link = (v) => {
    if (v.deleted) return v.erased ? "Erased" : "Deleted";
    return html`<a class="key" href=${hrefWith({ ...keep, version: v.version, before })} aria-current=${v.version === Number(version ?? newest)}>
        Version ${v.version}</a>`;
  };
  /** @type {Column<Version>[]} */
  const columns = [
    ["Version", link, "name"],
    ["By", (v) => v.author],
    ["Time", (v) => moment(v.time)],
  ];
  if (name.startsWith("file:")) columns.push(["Path", (v) => sharedPath(v.summary ?? "")]);
  return html`<div class="versions">${card(
    "Versions",
    show(loaded, (page) => [
      table(page.versions, (v) => v.version, columns, "There are none."),
      (before || page.before || page.has_more || page.oldest_version > 1) &&
        html`<footer>
        ${(before || page.before) && html`<a href=${hrefWith({ ...keep, version: "" })}>Newest</a>`}
        ${page.has_more && html`<a href=${hrefWith({ ...keep, before: page.versions.at(-1)?.version })}>Older</a>`}
        ${page.oldest_version > 1 && html`<small>The board keeps no version before ${page.oldest_version}.</small>`}
      </footer>`,
    ]),
  )}</div>`;
}
