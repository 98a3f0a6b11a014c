// Decides which nodes a client calls, which certificate authority it trusts and which credential it presents.
// An option wins over its environment variable, and that wins over a login: a saved profile, or a string from `raftboard invite`.
import { createHash } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { homedir } from "node:os";
import { basename, dirname, join, resolve } from "node:path";
import type { Answer, ConnectOptions } from "./types.js";

/** Reads the environment variable RAFTBOARD_<name>. An empty one counts as unset. */
export const setting = (name: string) => process.env[`RAFTBOARD_${name}`] || undefined;
export const certificates = (pem: string): string[] => pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
export const fingerprint = (pem: string) => sha256(Buffer.from(pem.replace(/-----.*?-----/g, ""), "base64")).toString("hex");
const sha256 = (data: Buffer) => createHash("sha256").update(data).digest();
const pinsIn = (file: string) => certificates(read(file)).map(fingerprint);
export const isLoopback = (url: URL) => /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url.hostname);

const JOB_TOKEN_PREFIX = "rbt_job00000_"; // As in boardpb.IsJobToken.

interface Login {
  /** Names the login in messages, as in "the profile prod". */
  origin: string;
  urls: string[];
  /** The nodes' gRPC addresses. */
  endpoints: string[];
  /** The fingerprints of the authorities that may vouch for a server which gets the token. */
  pins: string[];
  token: string;
  tokenFile?: string;
  cacert?: string;
}

export class Access {
  readonly urls: URL[];
  /** Names the login that the token comes from, if it comes from one. */
  readonly origin: string | undefined;
  /** The fingerprint of the login's authority. A login string has only this, so the certificate must be fetched from a node. */
  readonly pin: string | undefined;
  tls: { ca?: string; cert?: string; key?: string; servername?: string };
  token: string | undefined;
  readonly #files: { token?: string; ca?: string; cert?: string; key?: string };
  /** What #clustersOfFiles returned at the start. */
  readonly #clusters: string;

  constructor(options: ConnectOptions) {
    const url = options.url ?? setting("URL");
    const urls = url === undefined ? undefined : parseUrls(url);
    const ca = options.cacert ?? setting("CACERT");
    const cert = options.cert ?? setting("CERT");
    const inheritsToken = options.token === undefined && options.tokenFile === undefined;
    const given = inheritsToken ? { token: setting("TOKEN"), tokenFile: setting("TOKEN_FILE") } : options;
    const hasCredential = Boolean(given.token || given.tokenFile || cert);
    this.tls = { servername: options.serverName ?? setting("SERVER_NAME") };

    let login = namedLogin(options);
    const hasChosen = login || (options.profile ?? setting("PROFILE")) !== undefined;
    const namesCluster = this.tls.servername || (urls && ca);
    // The current profile applies if the caller has chosen no login, and has not given both a credential and a cluster.
    if (!hasChosen && !(hasCredential && namesCluster)) login = currentProfileFor(urls, ca);
    // A caller who passes cacert and has a credential uses neither the login's authority nor its token, so the authorities may differ.
    const overridesLogin = options.cacert && hasCredential;
    if (login && !trusts(login, ca) && !overridesLogin) {
      throw new Error(`${ca} has another authority than ${login.origin}: leave out cacert and RAFTBOARD_CACERT, or the login`);
    }
    // `raftboard work` passes its profile's token file to its jobs. That token must not go to a cluster with another authority.
    const profileDir = inheritsToken && given.tokenFile && dirname(given.tokenFile);
    if (profileDir && isProfileOfOtherCluster(profileDir, ca, login)) {
      throw new Error("RAFTBOARD_TOKEN_FILE belongs to the profile of another cluster: unset it, or give token or tokenFile");
    }
    const knowsOnlyGrpc = !urls && (login ? !login.urls.length : setting("ENDPOINTS"));
    if (knowsOnlyGrpc) {
      throw new Error(`${login?.origin ?? "RAFTBOARD_ENDPOINTS"} names only gRPC ports: set RAFTBOARD_URL to the nodes' HTTP URLs`);
    }
    const needsTls = login || ca || cert;
    const credential = hasCredential ? given : login;
    this.urls = urls ?? parseUrls(login?.urls ?? `${needsTls ? "https" : "http"}://127.0.0.1:8972`);
    this.origin = hasCredential ? undefined : login?.origin;
    this.pin = login?.pins[0];
    this.token = credential?.token?.trim();
    this.#files = { token: credential?.tokenFile, ca: ca || login?.cacert, cert, key: options.keyFile ?? setting("KEY_FILE") ?? cert };
    this.#clusters = this.#clustersOfFiles();
    this.#load();
    const mustUseTls = (one: URL) => needsTls || (this.hasSecret && !isLoopback(one));
    const plain = this.urls.find((one) => one.protocol === "http:" && mustUseTls(one));
    if (plain) throw new Error(`${plain.origin} does not use TLS: write https, or leave out the login, token and certificates`);
  }

  /** Whether the token must travel with TLS. That of a scoped job also confines it on a cluster that has neither TLS nor other tokens. */
  get hasSecret(): boolean {
    return Boolean(this.token) && !this.token?.startsWith(JOB_TOKEN_PREFIX);
  }

  get tokenFile(): string | undefined {
    return this.#files.token;
  }

  /** Reads the token and the certificates again, because their files may have been replaced. */
  reload(): void {
    try {
      this.#load();
    } catch {
      // The old token and certificates stay in use, and the caller reports the error that they have met.
    }
  }

  #load(): void {
    const files = this.#files;
    const texts = [files.token, files.ca, files.cert, files.key].map((file) => (file ? read(file) : undefined));
    const [token = this.token, ca = this.tls.ca, cert, key] = texts;
    if (files.ca && !certificates(ca ?? "").length) throw new Error(`${files.ca} holds no certificate: give the cluster's ca.crt`);
    if (/rblogin_|rbjoin_|[^!-~]/.test(token ?? "")) throw new Error("the token is malformed: a login string belongs in RAFTBOARD_LOGIN");
    if (this.#clustersOfFiles() !== this.#clusters) throw new Error("the profile now belongs to another cluster: connect again");
    this.token = token;
    this.tls = { ...this.tls, ca, cert, key };
  }

  /**
   * Returns the IDs of the clusters whose profiles hold the token file and the authority's file. A later login may reuse a profile's name
   * for another cluster. #load then sees these IDs change, so that neither cluster gets the other's token.
   */
  #clustersOfFiles(): string {
    const folders = [this.#files.token, this.#files.ca].flatMap((file) => (file ? dirname(file) : []));
    return folders.map((folder) => savedIn(folder)?.cluster_id).join();
  }
}

function parseUrls(urls: string | readonly string[]): URL[] {
  return `${urls}`.split(",").map((text, i) => {
    if (/^https?:\/\/[^@?#]+$/.test(text.trim()) && URL.canParse(text)) return new URL(text);
    // The text may be a secret in the wrong place, so the error leaves it out.
    throw new Error(`URL number ${i + 1} is malformed: write url or RAFTBOARD_URL like https://n1:8972,https://n2:8972`);
  });
}

/** Whether the folder holds a profile that has none of the authorities which this client trusts. */
function isProfileOfOtherCluster(folder: string, cacert?: string, login?: Login): boolean {
  if (!savedIn(folder)) return false;
  const trusted = cacert ? pinsIn(cacert) : login?.pins;
  return Boolean(trusted?.every((pin) => !pinsIn(join(folder, "ca.crt")).includes(pin)));
}

const trusts = (login: Login, cacert?: string) => !cacert || pinsIn(cacert).every((pin) => login.pins.includes(pin));

/** Also reads UTF-16, which the operator > of Windows PowerShell writes. */
function read(file: string): string {
  const data = readFileSync(file);
  return data.toString(data[0] === 0xff && data[1] === 0xfe ? "utf16le" : "utf8").trim();
}

/** Returns undefined for a user without a home directory. */
function configDir(): string | undefined {
  const [own, base] = [setting("CONFIG_DIR")?.trim(), process.env.XDG_CONFIG_HOME?.trim()];
  if (own) return resolve(own);
  if (base) return resolve(base, "raftboard");
  try {
    return homedir() ? resolve(homedir(), ".config", "raftboard") : undefined;
  } catch {
    return undefined; // HOME is not set, and the system does not know the user.
  }
}

/** Returns the profile or the login string that an option or a variable names, if any. */
function namedLogin(options: ConnectOptions): Login | undefined {
  const name = options.login ? undefined : (options.profile ?? setting("PROFILE")?.trim());
  if (name !== undefined) return readProfile(name);
  const text = options.login ?? setting("LOGIN");
  if (!text) return undefined;
  const login = parseLogin(text);
  try {
    const saved = currentProfile(); // A profile that was made from this login string has the real URLs, which the string lacks.
    return saved?.token === login.token && saved.urls.length ? saved : login;
  } catch {
    return login; // The string works without a profile.
  }
}

function currentProfile(): Login | undefined {
  const directory = configDir();
  const file = directory && join(directory, "current");
  return file && existsSync(file) ? readProfile(read(file)) : undefined;
}

/** Returns the current profile, unless the other settings point to another cluster. Nobody has named it, so those settings win. */
function currentProfileFor(urls?: URL[], cacert?: string): Login | undefined {
  const saved = urls?.some((url) => url.protocol === "http:") ? undefined : currentProfile();
  if (!saved || !trusts(saved, cacert)) return undefined;
  const endpoints = setting("ENDPOINTS")?.split(/[\s,]+/);
  const elsewhere = urls?.every((url) => isLoopback(url) && !saved.urls.includes(url.origin));
  // Given URLs point elsewhere if all are loopback addresses that the profile lacks. Without URLs, the gRPC endpoints decide.
  return (elsewhere ?? endpoints?.every((one) => !saved.endpoints.includes(one))) ? undefined : saved;
}

/** Reads the profile.json of a folder, if it has one. */
function savedIn(folder: string): Answer | undefined {
  const file = join(folder, "profile.json");
  if (!existsSync(file)) return undefined;
  const saved = JSON.parse(read(file));
  // `raftboard work` gives its jobs a list of PROFILE@CLUSTER, so that they notice if a profile has since been given to another cluster.
  const pins = (setting("PROFILE_PIN") ?? "").split(",").map((pin) => pin.split("@"));
  if (pins.some(([name, cluster]) => name === basename(folder) && cluster && cluster !== saved.cluster_id)) {
    throw new Error(`${folder} no longer belongs to the worker's cluster: log in to it again`);
  }
  return saved;
}

function readProfile(name: string): Login | undefined {
  if (!name || name === "none") return undefined;
  if (!/^[A-Za-z0-9][\w.-]{0,63}$/.test(name)) throw new Error("that is no profile's name: `raftboard profile list` shows them");
  const directory = configDir();
  if (!directory) throw new Error("you have no home directory for profiles: set RAFTBOARD_CONFIG_DIR");
  const folder = join(directory, "profiles", name);
  const origin = `the profile ${name}`;
  const cacert = join(folder, "ca.crt");
  const tokenFile = join(folder, "token");
  try {
    const saved = savedIn(folder);
    if (saved?.version !== 1) throw new Error(`${folder} has no profile.json of version 1`);
    const [urls, endpoints] = [saved.urls ?? [], saved.endpoints ?? []];
    return { origin, urls, endpoints, pins: pinsIn(cacert), token: read(tokenFile), cacert, tokenFile };
  } catch (error) {
    throw new Error(`${origin} cannot be used (${(error as Error).message}): run \`raftboard login STRING --profile ${name}\``);
  }
}

/**
 * After its prefix, a login string holds in base64url: a version byte, the authority's fingerprint of 32 bytes, the token, a space,
 * the gRPC addresses with commas between them, and a checksum of 4 bytes.
 */
function parseLogin(text: string): Login {
  const raw = Buffer.from(/rblogin_([\w-]+)/.exec(text.replace(/[\s\p{Cf}]/gu, ""))?.[1] ?? "", "base64url");
  const body = raw.subarray(0, -4);
  const checksum = sha256(Buffer.concat([Buffer.from("rblogin_"), body])).subarray(0, 4);
  if (!checksum.equals(raw.subarray(-4))) throw new Error("the login string is cut short or altered: get one with `raftboard invite NAME`");
  if (body[0] !== 1) throw new Error("a newer raftboard made this login string: install the cluster's version of this package");
  const [token = "", addresses = ""] = body.toString("utf8", 33).split(" ");
  const endpoints = addresses.split(",");
  // A login string names only gRPC ports, so this guesses the usual HTTP port. If another server has that port, it lacks the pinned
  // authority, and does not get the token.
  const urls = endpoints.filter((one) => one.endsWith(":8970")).map((one) => `https://${one.replace(/8970$/, "8972")}`);
  return { origin: "the login string", urls, endpoints, pins: [body.toString("hex", 1, 33)], token };
}
