// The proxy that HTTPS_PROXY names, and tunnels through it. The rules are those of the Go and Python clients.
import { readFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { BlockList, isIP, type Socket } from "node:net";
import querystring from "node:querystring";

const ALWAYS_DIRECT = "localhost,127.0.0.0/8,::1,0.0.0.0,::";

const withoutBrackets = (host: string) => host.replace(/^\[|\]$/g, "");
const family = (address: string) => (isIP(address) === 6 ? "ipv6" : "ipv4");

/** The proxy has refused a tunnel. Its own words are left out, because they may repeat the credentials. */
class Refusal extends Error {
  constructor(readonly status: number) {
    super(`it answered ${status} ${http.STATUS_CODES[status] ?? ""}`.trim());
  }
}

/** The way to one node through a proxy. */
export class OutgoingProxy {
  /** It is undefined if the variable has no valid URL. That becomes an error only once the proxy is needed. */
  readonly #url: URL | undefined;
  readonly #headers: Record<string, string>;

  constructor(
    private readonly variable: string,
    value: string,
    private readonly target: string,
  ) {
    // The credentials are split off before the URL is parsed. Otherwise a part of a password with / or # could be shown as the host.
    const [, scheme = "http", credentials, address] = /^(?:(\w+):\/\/)?(?:(.*)@)?(.*)$/s.exec(value) ?? [];
    const url = `${scheme}://${address}`;
    if (/^https?$/i.test(scheme) && URL.canParse(url)) this.#url = new URL(url);
    this.#headers = { host: target };
    if (!credentials) return;
    const pair = querystring.unescape(credentials.includes(":") ? credentials : `${credentials}:`);
    this.#headers["proxy-authorization"] = `Basic ${Buffer.from(pair).toString("base64")}`;
  }

  /** The request for a tunnel, as plain data that another thread can send too. */
  request(): https.RequestOptions {
    if (!this.#url) throw new Error("the value is not an http:// or https:// URL");
    const { protocol, hostname, port } = this.#url;
    const host = withoutBrackets(hostname);
    const authorities = protocol === "https:" && process.env.SSL_CERT_FILE;
    const ca = authorities ? readFileSync(authorities, "utf8") : undefined;
    const trust = { ca, rejectUnauthorized: true, servername: isIP(host) ? "" : host };
    return { protocol, host, port, method: "CONNECT", path: this.target, headers: this.#headers, agent: false, ...trust };
  }

  /** `adopt` gets the socket before it has connected, so that the caller can end the attempt. */
  tunnel(adopt: (socket: Socket) => void): Promise<Socket> {
    return new Promise((resolve, reject) => {
      const options = this.request();
      const request = (options.protocol === "https:" ? https : http).request(options);
      request.on("connect", ({ statusCode = 0 }, socket) => (statusCode < 300 ? resolve(socket) : reject(new Refusal(statusCode))));
      request.on("socket", adopt).on("error", reject).end();
    });
  }

  /** Says why both ways to the node have failed. A missing error means that this way got no answer. */
  explain(direct?: NodeJS.ErrnoException, tunnel?: NodeJS.ErrnoException): string {
    const brief = (error?: NodeJS.ErrnoException) => error?.code ?? error?.message ?? "no answer";
    const name = `the proxy ${this.#url ? `${this.#url.host} ` : ""}of ${this.variable}`;
    return `${name} failed (${brief(tunnel)}), and so did a direct connection (${brief(direct)}): ${this.#remedy(tunnel)}`;
  }

  #remedy(error?: NodeJS.ErrnoException): string {
    const { variable, target } = this;
    const protocol = this.#url?.protocol ?? "http:";
    if (/CERT|SIGNATURE/.test(error?.code ?? "")) {
      return `check that the proxy's certificate is valid for the host in ${variable}, and that SSL_CERT_FILE has its authority`;
    }
    if (!(error instanceof Refusal)) {
      return `check that the proxy runs, and that ${variable} names it as http://HOST:PORT, or with https if it speaks TLS`;
    }
    if ([401, 407].includes(error.status))
      return `give the proxy's user and password, as in ${variable}=${protocol}//USER:PASSWORD@HOST:PORT`;
    if (error.status >= 500) return `check that the proxy can resolve and reach ${target}`;
    return `have the proxy allow CONNECT to ${target}; many proxies allow only port 443`;
  }
}

export function proxyFor(node: URL, env = process.env): OutgoingProxy | undefined {
  const variable = env.HTTPS_PROXY ? "HTTPS_PROXY" : "https_proxy";
  const value = env[variable]?.trim();
  const port = node.port || (node.protocol === "https:" ? "443" : "80");
  const exempt = `${ALWAYS_DIRECT},${env.NO_PROXY || env.no_proxy || ""}`.toLowerCase().split(",");
  if (!value || exempt.some((entry) => matches(entry.trim(), withoutBrackets(node.hostname), port))) return undefined;
  return new OutgoingProxy(variable, value, `${node.hostname}:${port}`);
}

/** Whether an entry of NO_PROXY covers a host. It is `*`, a domain, an address or a subnet, and may end in `:PORT`. */
function matches(entry: string, host: string, port: string): boolean {
  const [, name = entry, onlyPort = port] = /^(\[.*\]|[^:]*):(\d+)$/.exec(entry) ?? [];
  if (!name || onlyPort !== port) return false;
  if (name === "*") return true;
  if (!isIP(host)) return host === name || host.endsWith(`.${name.replace(/^\*?\.?/, "")}`);
  const [address = "", bits] = withoutBrackets(name).split("/");
  const range = new BlockList();
  try {
    if (bits) range.addSubnet(address, Number(bits), family(address));
    else range.addAddress(address, family(address));
  } catch {
    return false; // The entry is a name, which matches no address.
  }
  return range.check(host, family(host));
}
