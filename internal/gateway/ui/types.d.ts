// The parts of the HTTP API's answers that the dashboard reads. /openapi.json describes them in full.

type Params = Record<string, string | number | boolean | string[] | undefined>;
type Me = { principal: string; roles: string[]; boards?: string[]; keys?: string[]; credential?: string };
type AccessRecord = Omit<Me, "credential"> & {
  id: string;
  state: string;
  certificate?: string;
  admits_nodes?: boolean;
  expires_in_ms?: number;
  author: string;
  time?: string;
  revoked_by?: string;
  revoked_time?: string;
};
type Invitation = { id: string; string: string; endpoints: string[] };
type Status = "ready" | "held" | "delayed" | "blocked" | "parked" | "cancelled" | "done";
type Queue = Partial<Record<Status, number>> & { pattern: string };
type Rate = { count: number; per_ms: number };
type QueueBudget = {
  text: string;
  name: string;
  limit: number;
  spent: number;
  stops: boolean;
  unreported: number;
  per_job?: number;
  reported?: number;
  estimated?: number;
};
type Rule = {
  warning?: string;
  pattern: string;
  paused: boolean;
  max_running?: number;
  rate?: Rate;
  budgets?: QueueBudget[];
  fair?: boolean;
  open: boolean;
  running: number;
  recent_grants?: number;
  holds_back?: string;
  author: string;
  reason?: string;
  changed_at: string;
  counts?: Queue;
};
type Forecast = {
  pattern: string;
  left: number;
  per_second: number;
  time_left_ms?: number;
  unknown?: string;
  rule?: string;
  open?: boolean;
};
type Steered = {
  changed: number;
  dependents?: number;
  held?: number;
  forbidden?: number;
  skipped?: number;
  done?: number;
  outdated?: number;
  outdated_keys?: string[];
  withdrawn?: number;
  children?: number;
  children_left?: number;
  children_left_keys?: string[];
};
type Retried = { by: string; note?: string; result_ref?: string; worker?: string };
type Preview = Mark & { text: string; bytes: number; truncated?: boolean; ref?: string; gone?: boolean; withheld?: boolean };
type FailureGroup = { id: string; reason: string; count: number; parked: number; example: { key: string; reason: string }; time?: string };
type GraphNode = { key: string; level: number; status?: string; counts?: Queue; more_prerequisites?: number; more_dependents?: number };
type Graph = { nodes: GraphNode[]; edges: { from: string; to: string; kind: string }[] };
type WorkerRow = {
  name: string;
  held: number;
  waiting: number;
  done: number;
  failed: number;
  per_second: number;
  last_seen?: string;
  last_error?: Preview & { key: string; time: string };
  processes?: ProcessRow[];
};
type Process = { host: string; pid: number; slot?: number; worker_id?: string; pattern?: string };
type ProcessRow = {
  process: Process;
  failures: number;
  backing_off: boolean;
  probe_in_ms?: number;
  failing_slots?: number[];
  failing_groups?: string[];
  retry_for_ms?: number;
  rests_ms?: number;
  rides_out_ms?: number;
  draining?: boolean;
  last_error_key?: string;
  last_error?: string;
};
type RetryWait = {
  pattern: string;
  items: number;
  rides_out: boolean;
  ends_in_ms: number;
  pausing?: number;
  next_in_ms?: number;
  need_second_slot?: number;
  failure?: string;
  last_error: string;
};
type Stranded = { items: number; needs: string; key?: string };
type Trouble = {
  looping: Matches;
  backingOff: NamedProcess[][];
  waits: RetryWait[];
  stranded: Stranded[];
  unlisted: number;
  hasWorkers: boolean;
  time: string;
};
type Rounds = { count: number; reviewer?: string; since: string };
type Sums = Record<string, number | { rawJSON: string }>;
type Run = { counts: Queue; sums: Sums; began_at?: string; ended_at?: string; removed?: number };
type AttemptRow = {
  generation: number;
  attempt?: number;
  worker: string;
  process?: Process;
  began_wall_ms?: number;
  ran_ms: number;
  stopped?: boolean;
  ended_by?: string;
  reason?: string;
  quiet_ms?: number;
  last_line?: string;
  progress?: string;
  progress_wall_ms?: number;
  counts?: Sums;
  printed_bytes?: number;
  stdout_is_result?: boolean;
  log_gone?: boolean;
  rejected?: boolean;
  shares_key?: string;
};
type Logs = {
  attempts: AttemptRow[];
  sums: Sums;
  generation: number;
  pieces: { stdout: boolean; text: string; dropped?: number }[];
  next_stdout: number;
  next_stderr: number;
  more: boolean;
  logs_off: boolean;
};
type Step = { time: string; span_ms: number; posted: number; done: number; failed: number; parked: number; waiting: number; held: number };
type Counts = {
  rev: number;
  incarnation: string;
  time: string;
  closed: boolean;
  bytes: number;
  max_bytes: number;
  without: string[];
  queues: Queue[];
};
type Attempt = {
  owner: string;
  generation: number;
  ended_by: string;
  reason?: string;
  ended_at?: string;
  partial_refs?: string[];
  input_ref?: string;
  outdated_refs?: string[];
};
type Claim = {
  key: string;
  status: string;
  generation: number;
  attempts: number;
  holder?: string;
  expires_in_ms?: number;
  ttl_ms?: number;
  acquired_at?: string;
  ended_at?: string;
  ended_by?: string;
  reason?: string;
  free_in_ms?: number;
  retries?: { failures: number; paused_ms: number; retry_for_ms: number; needs_second_slot?: boolean };
  rounds?: Rounds;
  last_failure?: { reason?: string; ended_by: string };
  priority?: number;
  needs?: string[];
  unmet_needs?: number;
  result_ref?: string;
  previous?: Attempt[];
  for?: string;
  question?: boolean;
  after?: string[];
  blocked_by?: string[];
  retried?: Retried;
  held_back?: string;
  rule?: string;
  time_limit_ms?: number;
  running?: AttemptRow;
  landing?: Landing;
  has_attachments?: boolean;
  wait?: string;
  sleeping?: boolean;
};
type Wait = {
  name: string;
  state: string;
  sleep?: boolean;
  patterns?: string[];
  pending: number;
  done: number;
  failed: number;
  since: string;
  ends_in_ms?: number;
};
type AwaitedRow = {
  key: string;
  status: string;
  parent?: string;
  by?: string;
  for?: string;
  reason?: string;
  unreadable?: string;
  question?: boolean;
  posted?: string;
};
type Waits = { waits: Wait[]; items: AwaitedRow[]; parents?: string[]; next?: string };
type Landing = {
  stage: string;
  branch: string;
  generation: number;
  since: string;
  commit?: string;
  files?: string[];
  files_changed?: number;
  ignored?: string[];
  problem?: string;
  only_on?: string;
  command?: string;
  sent_back?: boolean;
};
type Match = {
  key: string;
  version?: number;
  author?: string;
  time?: string;
  summary?: string;
  claim?: Claim;
  stalled?: boolean;
  input?: Preview;
  result?: Preview;
  value?: Preview;
};
type Matches = { rev?: number; matches: Match[]; total: number; next?: string };
type Mark = { invalidated?: { by: string; reason?: string }; rests_on_invalidated?: string[]; rests_on_unknown?: boolean };
type Attachment = { name: string; size: number; sha256: string; ticket?: string };
type Version = Mark & {
  key: string;
  version: number;
  value?: unknown;
  author: string;
  time: string;
  deleted?: boolean;
  cites?: string[];
  attachments?: Attachment[];
};
type Entry = Version & { bytes: number; summary?: string; source?: string; for_claim?: { key: string } };
type Namespace = { pattern: string; mode: string };
type KeyRow = { key: string; version: number; rev: number; count?: number };
type KeyPage = { keys: KeyRow[]; next?: string };
type Hit = Mark & {
  ref: string;
  kind: string;
  key: string;
  author: string;
  time: string;
  snippet: string;
  summary?: string;
  superseded?: boolean;
};
type Hits = { rev: number; hits: Hit[]; total: number; searched: number; left_out: string[]; unmatched?: string[] };
type TraceRow = Pick<Mark, "invalidated"> & { ref: string; cites_it: boolean; distance: number; gone?: boolean; author?: string };
type Trace = { record: Entry; rows: TraceRow[]; next?: number; truncated?: boolean };
type Trigger = {
  name: string;
  on: string;
  event: string;
  items: string;
  time: string;
  posted: number;
  waiting: number;
  catching_up?: boolean;
  cause?: string;
  reason?: string;
  stalled_since?: string;
  warning?: string;
  removed?: boolean;
  cron?: string;
  tz?: string;
  every_ms?: number;
  next?: string[];
  last_item?: string;
  paused?: boolean;
  paused_by?: string;
  held_up?: string;
  held_up_since?: string;
};
type Why = { what: string; who: string; about: string; command?: string };
type Reader = { principal: string; highest_version: number; reads: number; time: string };
type BoardEvent = {
  rev: number;
  sub: number;
  time: string;
  kind: string;
  key?: string;
  author?: string;
  version?: number;
  generation?: number;
  holder?: string;
  reason?: string;
  code?: string;
  to?: string;
  /** The dashboard adds this to a failure. */
  error?: string;
};
type Phase = {
  id: string;
  name?: string;
  status: string;
  version: number;
  owner?: string;
  locked_by?: string;
  stale_inputs?: boolean;
  dependencies?: string[];
  data?: Record<string, unknown>;
};
type Conflict = { id: string; phase: string; overlap: string[]; local?: Record<string, unknown>; raised_by: string; time: string };
type Message = Mark & {
  desk: string;
  sequence: number;
  parent: number | null;
  author: { id: string; kind: string; label?: string };
  content: string;
  kind: string;
  time: string;
  replies: number;
  superseded_by?: number;
  archived_by?: number;
};
type Letter = Mark & {
  message: number;
  from: string;
  from_item?: string;
  text: string;
  reply_to?: number;
  person?: boolean;
  superseded_by?: number;
  archived_by?: number;
  desk: string;
  at: string;
};
type Letters = { messages: Letter[]; more: number; read_through: number };
type PathLock = { path: string; holder: string; generation?: number; item?: string; since?: string; expires_in_ms?: number };
type Agent = {
  name: string;
  status: string;
  items: string[];
  held: number;
  paths: string[];
  locks: number;
  waits_for: string[];
  waits_for_paths: string[];
  question?: number;
  unread: number;
  sessions: number;
  last_seen?: string;
};
type SharedFile = { id: string; path: string; version: number; author: string };
type ClusterNode = {
  name: string;
  id: string;
  role: string;
  suffrage: string;
  ready: boolean;
  grpc_addr: string;
  version: string;
  applied: number;
  commit: number;
  disk_free_bytes: number;
  uptime_ms: number;
  note?: string;
  round_trips?: { node_id: string; reachable: boolean; ms?: number }[];
  attachments?: { location: string; configured: boolean; problem?: string; detail?: string; files: number; bytes: number };
  backups?: { every_ms: number; keep: number; directory: string; newest?: { age_ms: number }; failure?: string };
};
type ClusterBudget = { budget_bytes: number; used_bytes: number; smallest_node?: string };
type Cluster = {
  admits_nodes?: boolean;
  cluster_name: string;
  health: string;
  voters: number;
  can_lose: number;
  recent_elections: number;
  notes?: string[];
  unapplied_entries?: number;
  term: number;
  level: number;
  leader?: { name: string };
  nodes: ClusterNode[];
  boards: { board: string; bytes: number; memory_bytes?: number }[];
  memory?: ClusterBudget;
  disk?: ClusterBudget;
  warnings: string[];
  leaderships: { term: number; node_id: string; time: string; resumed: boolean }[];
};

// The dashboard's own types.

/** A namespace or the pattern of a rule. */
type QueueRow = { pattern: string; counts: Queue; rule?: Rule; forecast?: Forecast };
/** A version, a message or a file. `home` leads to the screen that it belongs to. */
type Opened = Omit<Entry, "key" | "version" | "bytes"> & { ref: string; note?: string; home: [label: string, href?: string] };
/** The items that jobs have assigned to the user and to other people, oldest first. */
type Asks = { mine: AwaitedRow[]; others: AwaitedRow[]; restsUntil: number };
/** What such an item asks. */
type Asking = { isOpen: boolean; input?: Preview; ref?: string; time?: string; value?: unknown; attachments?: Attachment[] };
type NamedProcess = ProcessRow & { name: string };
type Filter = { status?: string; pattern?: string; text?: string; holder?: string; failure?: string };
/** What an action is about: one item, or all that a filter matches. `group` is the reason of the filter's failure group. */
type Target = { match: Match; filter?: undefined } | { match?: undefined; filter: Filter; group?: string };
type Get = <T>(path: string, params?: Params) => Promise<T>;
type Loaded<T> = { data?: T; error?: import("./static/api.js").Problem };
type Column<T> = [heading: string, cell: (row: T) => unknown, className?: string];
/** What the user is asked to confirm. */
type Question = {
  title: string;
  body: unknown;
  verb: string;
  /** Does it, and returns the message to show or what the dialog shows next. */
  run?: (form: FormData) => Promise<string | Question>;
  /** Stands for a follow-up question if the user has closed the dialog meanwhile. */
  brief?: string;
  /** The user can answer a conflict by changing what they typed. */
  correctable?: boolean;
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
  ask: (question: Question) => void;
  /** Shows a short message about what an action did. */
  tell: (message: string) => void;
};
