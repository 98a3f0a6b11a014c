// The types that the dashboard's scripts name in their JSDoc comments. Those of the server's answers are generated from /openapi.json.
import type * as http from "../../client/typescript/src/openapi.js";

declare global {
  /** The answer of a route, by its operationId. `Names` picks some members, so that a short literal can stand in for it. */
  type Answer<Route extends keyof http.Answers, Names extends keyof http.Answers[Route] = keyof http.Answers[Route]> = Pick<
    http.Answers[Route],
    Names
  >;
  type ProblemBody = http.Problem;

  // Keys and other records.

  type Attachment = http.Attachment;
  /** Says that a record, or something that it cites, was found to be wrong. */
  type Mark = http.Mark;
  type Version = http.KeyVersion;
  type Entry = http.KeyVersion;
  type Namespace = http.Namespace;
  type KeyRow = http.KeyRow;
  type Hit = http.Hit;
  type TraceRow = http.TraceRow;
  type Reader = http.Reader;
  type Why = http.WhyRow;
  type Phase = http.Phase;
  type SharedFile = http.FileRow;
  type Trigger = http.Trigger;
  type KeyPage = { keys: KeyRow[] } & Answer<"listKeys", "next">;
  type Hits = Answer<"find">;
  type Erased = http.Erased;
  type Trace = Answer<"getTrace">;
  /** The dashboard adds `error` to a failure. */
  type BoardEvent = http.Event & { error?: string };
  /** The data of a phase is always an object. */
  type Conflict = http.PhaseConflict & { local?: Record<string, unknown> };

  // Queues and their items.

  type Status = "ready" | "held" | "delayed" | "blocked" | "parked" | "cancelled" | "done";
  type Tally = Partial<Pick<http.Counts, Status>>;
  /** The counts of a queue. The answers that the dashboard reads always name the pattern. */
  type Queue = Tally & Required<Pick<http.Counts, "pattern">>;
  type Counts = Omit<Answer<"getCounts">, "queues"> & { queues: Queue[] };
  type Rule = Omit<http.Rule, "counts"> & { counts?: Queue };
  type Run = Omit<http.Run, "counts"> & { counts: Queue };
  type TreeItem = http.TreeItem;
  type Tree = Answer<"getTree">;
  type Rate = http.Rate;
  type QueueBudget = http.QueueBudget;
  type Forecast = http.Forecast;
  type ActivityPoint = http.ActivityPoint;
  type Claim = http.Claim;
  type Match = http.Match;
  type Preview = http.Preview;
  type Retried = http.Retried;
  type Rounds = http.Rounds;
  type Landing = http.Landing;
  type FailureGroup = http.FailureGroup;
  type GraphNode = http.GraphNode & { counts?: Queue };
  type RetryWait = http.RetryWait;
  type Stranded = http.Stranded;
  type Unserved = http.Unserved;
  type Wait = http.JobWait;
  type AwaitedRow = http.AwaitedItem;
  type Graph = Omit<Answer<"getGraph">, "nodes"> & { nodes: GraphNode[] };
  type Waits = Answer<"getWaits">;
  /** The dashboard reads `total` only after it has asked for a count. */
  type Matches = Partial<Answer<"search">> & Required<Answer<"search", "matches" | "total">>;
  /** What a cancel, a retry, an edit or an accept has done. */
  type Steered = Answer<"cancelItems"> & Answer<"retryItems"> & Answer<"editItems"> & Pick<http.Problem, "stale">;
  type ListedItem = http.ListedItem;

  // Workers and their attempts.

  type WorkerRow = http.Worker;
  type Process = http.Process;
  type ProcessRow = http.ProcessRow;
  /** An attempt that has ended, as its item remembers it. */
  type Attempt = http.Previous;
  type AttemptRow = http.Attempt;
  type Logs = Answer<"getLogs">;
  /** `parse` in api.js turns a number into raw JSON if JavaScript would spell it differently. */
  type Sums = Record<string, number | { rawJSON: string }>;

  // Agents and their messages.

  type Agent = http.Agent;
  type Message = http.Message;
  /** A message as an inbox lists it. */
  type Letter = http.Letter;
  type PathLock = http.PathLock;
  type Letters = Answer<"readInbox", "messages" | "more" | "read_through">;

  // The cluster and access to it.

  type Cluster = Answer<"getCluster">;
  type ClusterNode = http.Node;
  type ClusterBudget = http.MemoryBudget;
  type AccessRecord = http.Credential;
  type Me = Answer<"whoAmI">;
  type Invitation = Answer<"createInvitation">;

  // The dashboard's own types.

  type Params = Record<string, string | number | boolean | string[] | undefined>;
  /** What keeps the workers from making progress. `unlisted` counts the failed items that `waits` leaves out. */
  type Trouble = {
    looping: Matches;
    backingOff: NamedProcess[][];
    waits: RetryWait[];
    stranded: Stranded[];
    unlisted: number;
    unserved: Unserved[];
    unservedCount: number;
    hasWorkers: boolean;
    time: string;
  };
  /** A row in the table of queues. Its pattern is that of a namespace or of a rule. */
  type QueueRow = { pattern: string; counts: Queue; rule?: Rule; forecast?: Forecast; waitingGroups?: { groups: Rule[]; total?: number } };
  /**
   * The record that is open on the screen Board: a version, a message or a file. `home` leads to the screen that it belongs to.
   * `item` is the key of the item whose result it may be.
   */
  type Opened = Omit<Entry, "key" | "version" | "bytes" | "t_ms"> & {
    ref: string;
    note?: string;
    item?: string;
    home: [label: string, href?: string];
  };
  /** The items that jobs have assigned to the user and to other people, oldest first. They are not read again before `restsUntil`. */
  type Asks = { mine: AwaitedRow[]; others: AwaitedRow[]; restsUntil: number };
  /** The question in one of the items of `Asks`. */
  type Asking = { isOpen: boolean; input?: Preview; ref?: string; time?: string; value?: unknown; attachments?: Attachment[] };
  type NamedProcess = ProcessRow & { name: string };
  type Filter = { status?: string; pattern?: string; text?: string; holder?: string; failure?: string };
  /** What a dry run has found. `listed` gives the items with some of the effects, and has none unless `isListed`. */
  type Plan = Omit<Steered, "items"> & { isListed: boolean; listed: (...effects: string[]) => ListedItem[] };
  /** What an action is about: one item, or all that a filter matches. `group` is the reason of the filter's failure group. */
  type Target = { match: Match; filter?: undefined } | { match?: undefined; filter: Filter; group?: string };
  type Get = <T>(path: string, params?: Params) => Promise<T>;
  /** `as` names the user, if there is no authentication. */
  type WriteOptions = { method?: "POST" | "DELETE"; as?: string };
  /** Sends a request that takes effect once, and waits until the node has answered it. */
  type Write = <T>(path: string, body?: object, options?: WriteOptions) => Promise<T>;
  type Loaded<T> = { data?: T; error?: import("./static/api.js").Problem };
  type Column<T> = [heading: string, cell: (row: T) => unknown, className?: string];
  /** What the dialog shows before an action, or afterwards as its outcome. `verb` labels the button that confirms. */
  type DialogContent = {
    title: string;
    body: unknown;
    verb: string;
    /** Performs the action, and returns the message to show or what the dialog shows next. */
    run?: (form: FormData, write: Write) => Promise<string | DialogContent>;
    /** Builds the content anew, after the board has refused the action because of its present state. Typed text stays in its field. */
    again?: () => Promise<DialogContent>;
    /** If an outcome has this, it is shown below the body, and what the user has typed stays in the form. */
    note?: unknown;
    /** The message to show in place of this content, if the user has closed the dialog before the content was ready. */
    brief?: string;
    danger?: boolean;
  };
  type Session = {
    board: string;
    params: Record<string, string>;
    /** The pattern that a token with a key scope is looking at. */
    scope?: string;
    me?: Me;
    counts?: Counts;
    cluster?: Cluster;
    offline: boolean;
    /** The oldest open questions to a person, how many are open, and how many messages the user has not read. */
    questions: Loaded<Letters>;
    asked: number;
    unread: number;
    asks: Loaded<Asks>;
    showDialog: (content: DialogContent) => void;
    /** Shows a short message about what an action did. */
    tell: (message: string) => void;
  };
}
