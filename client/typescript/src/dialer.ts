// Connects to a node directly if it can, and otherwise through the proxy.
import { once } from "node:events";
import net from "node:net";
import tls from "node:tls";
import type { OutgoingProxy } from "./proxy.js";

// The direct connection and the proxy race, and the direct one starts earlier by one of these times.
const HEAD_START_MS = 200;
const LONG_HEAD_START_MS = 1000; // Enough for a handshake with the farthest node.

type Way = "direct" | "proxy";

/** An http.Agent passes the options of a request on to its dialer. `dialing` aborts when the request gives up. */
export type DialOptions = tls.ConnectionOptions & net.TcpNetConnectOpts & { dialing: AbortSignal; inBackground?: boolean };

export const isTlsFailure = (error: NodeJS.ErrnoException) => /CERT|SSL|EPROTO|SIGNATURE/.test(error.code ?? "");

export class Dialer {
  /** How the node was last reached. */
  lastWay: Way | undefined;

  constructor(
    private readonly proxy: OutgoingProxy,
    private readonly secure: boolean,
  ) {}

  /** The race includes the TLS handshake, so a proxy that grants a tunnel and then intercepts it cannot win. */
  async open(options: DialOptions): Promise<net.Socket> {
    const ways = { direct: new Connection(options, this.secure), proxy: new Connection(options, this.secure, this.proxy) };
    let winner: Way | undefined;
    try {
      winner = await this.#race(ways, options);
      this.lastWay = winner;
      return ways[winner].socket;
    } finally {
      if (winner !== "direct") ways.direct.discard();
      if (winner !== "proxy") ways.proxy.discard();
    }
  }

  #race({ direct, proxy }: Record<Way, Connection>, options: DialOptions): Promise<Way> {
    let timer: NodeJS.Timeout;
    return new Promise<Way>((resolve, reject) => {
      const giveUp = () => reject(proxy.metWrongServer ? proxy.error : new Error(this.proxy.explain(direct.error, proxy.error)));
      const askProxy = async () => {
        if (await proxy.open()) resolve("proxy");
        else if (direct.error) giveUp();
      };
      options.dialing.addEventListener("abort", giveUp);
      timer = setTimeout(askProxy, this.#headStartMs(options)).unref();
      void direct.open().then((connected) => {
        if (connected) return resolve("direct");
        if (direct.discarded) return;
        // Ask the proxy now, unless the server was the wrong one, or the node was last reached directly. In that case the node has
        // most likely stopped, and a proxy that hangs must not delay the failover.
        if (this.lastWay !== "direct" && !direct.metWrongServer) return askProxy();
        this.lastWay = undefined;
        reject(direct.error);
      });
    }).finally(() => clearTimeout(timer));
  }

  /**
   * There is no head start if the node was last reached through the proxy. Otherwise it is short only if the certificate is
   * verified, because without that check a proxy that answers in the node's place could win.
   */
  #headStartMs({ rejectUnauthorized }: DialOptions): number {
    if (this.lastWay === "proxy") return 0;
    const verifies = this.secure && rejectUnauthorized;
    return verifies && !this.lastWay ? HEAD_START_MS : LONG_HEAD_START_MS;
  }
}

/** One attempt to reach the node, through a proxy or without. */
class Connection {
  error: Error | undefined;
  metWrongServer = false;
  discarded = false;
  /** The TCP socket, and then the TLS socket that runs inside it. */
  readonly #layers: net.Socket[] = [];
  #opening: Promise<boolean> | undefined;

  constructor(
    private readonly options: DialOptions,
    private readonly secure: boolean,
    private readonly proxy?: OutgoingProxy,
  ) {}

  get socket(): net.Socket {
    return this.#layers.at(-1) as net.Socket;
  }

  /** Tells whether the node was reached. A second call gets the answer of the first. */
  open(): Promise<boolean> {
    this.#opening ??= this.#connect().catch((error) => {
      this.error = error;
      return false;
    });
    return this.#opening;
  }

  async #connect(): Promise<boolean> {
    if (this.proxy) await this.proxy.tunnel(this.#adopt);
    else await once(this.#adopt(net.connect(this.options)), "connect");
    if (!this.secure) return true;
    await once(this.#adopt(tls.connect({ ...this.options, socket: this.socket })), "secureConnect").catch((error) => {
      this.metWrongServer = isTlsFailure(error);
      throw error;
    });
    return true;
  }

  readonly #adopt = (socket: net.Socket) => {
    this.#layers.push(socket);
    socket.on("error", () => {}); // The user of the last layer gets the error too.
    if (this.options.inBackground) socket.unref();
    if (this.discarded) socket.destroy();
    return socket;
  };

  discard(): void {
    this.discarded = true;
    for (const socket of this.#layers.toReversed()) socket.destroy();
  }
}
