// Code generated from /openapi.json. DO NOT EDIT.
// To update it, run: go test ./gateway/httpapi -run TestTypeScriptTypes -update

export type ActivityPoint = {
  time: string;
  span_ms: number;
  posted: number;
  done: number;
  failed: number;
  parked: number;
  cancelled: number;
  waiting: number;
  held: number;
};

export type Agent = {
  name: string;
  status: string;
  items: string[];
  held: number;
  paths: string[];
  locks: number;
  waits_for: string[];
  waits_for_paths: string[];
  unread: number;
  sessions: number;
  last_seen?: string;
  processes?: ProcessRow[];
  question?: number;
  running?: Attempt[];
};

export type ArchiveStep = {
  digest: number;
  from: number;
  through: number;
  hash: string;
};

export type Attachment = {
  name: string;
  size: number;
  sha256: string;
  executable?: boolean;
};

export type AttachmentStore = {
  location: string;
  configured: boolean;
  files: number;
  bytes: number;
  detail?: string;
  identity?: string;
  problem?: string;
};

export type AttachmentsRow = {
  ref: string;
  attachments: Attachment[];
  invalidated?: Invalidation;
  outdated?: boolean;
  prerequisite?: string;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  withheld?: boolean;
};

export type Attempt = {
  key: string;
  generation: number;
  worker: string;
  ran_ms: number;
  attempt?: number;
  began_wall_ms?: number;
  counts?: Record<string, number>;
  ended_by?: string;
  failed_files?: number;
  last_line?: string;
  log_gone?: boolean;
  log_withheld?: boolean;
  printed_bytes?: number;
  process?: Process;
  progress?: string;
  progress_wall_ms?: number;
  quiet_ms?: number;
  reason?: string;
  reason_line?: string;
  rejected?: boolean;
  shares_key?: string;
  stdout_is_result?: boolean;
  stopped?: boolean;
};

export type AuditRecord = {
  timestamp: string;
  agent: string;
  phase: string;
  operation: string;
  version_before: number;
  version_after: number;
  keys_modified: string[];
  conflict_detected: boolean;
  status: string;
  rev: number;
  number: number;
  acting_for?: string;
  count?: number;
  execution?: string;
  keys_omitted?: number;
  loop?: string;
  reason?: string;
  strategy?: string;
};

export type Author = {
  kind: string;
  id: string;
  label?: string;
};

export type AwaitedItem = {
  key: string;
  status: string;
  attachments?: Attachment[];
  by?: string;
  child?: boolean;
  for?: string;
  input?: unknown;
  input_files?: number;
  input_ref?: string;
  mark?: MarkedRef;
  note?: string;
  parent?: string;
  posted?: string;
  question?: boolean;
  reason?: string;
  reason_line?: string;
  result?: unknown;
  result_ref?: string;
  unawaited?: boolean;
  unreadable?: string;
};

export type AwaitedResult = {
  attachments?: Attachment[];
  done_at?: string;
  incomplete?: boolean;
  input?: unknown;
  input_attachments?: Attachment[];
  input_gaps?: InputGaps;
  input_gone?: boolean;
  input_mark?: MarkedRef;
  input_ref?: string;
  input_warnings?: string[];
  landing?: Landing;
  moot?: boolean;
  repeated_step?: string;
  result?: unknown;
  result_mark?: MarkedRef;
  result_warnings?: string[];
  run_partial?: string;
  run_sums?: Record<string, number>;
  standing?: string;
  sums?: Record<string, number>;
  warnings?: string[];
  work_ms?: number;
  worker?: string;
};

export type Backlog = {
  id: string;
  offset: number;
  total: number;
};

export type BackupFile = {
  file: string;
  time: string;
  age_ms: number;
  bytes: number;
};

export type Backups = {
  every_ms: number;
  keep: number;
  directory: string;
  files: number;
  failure?: string;
  newest?: BackupFile;
};

export type BatchItem = Result & {
  lease?: string;
  next_step?: string;
  status?: number;
};

export type BatchOutcomes = {
  outcome: string;
  rev: number;
  refused: number;
  results: BatchItem[];
  replayed?: boolean;
};

export type Bid = {
  agent: string;
  urge: number;
  reason: string;
};

export type BoardRow = {
  board: string;
  rev: number;
  keys: number;
  bytes: number;
  oldest_rev: number;
  closed_rev?: number;
  implicit?: boolean;
  incarnation?: string;
  memory_bytes?: number;
  oldest_why?: string;
};

export type Claim = {
  key: string;
  state: string;
  generation: number;
  attempts: number;
  posted: boolean;
  status: string;
  acquired_at?: string;
  after?: string[];
  blocked_by?: string[];
  ended_at?: string;
  ended_by?: string;
  expires_at_estimate?: string;
  expires_in_ms?: number;
  for?: string;
  free_in_ms?: number;
  has_attachments?: boolean;
  heartbeat_at?: string;
  held_back?: string;
  held_up_by?: string;
  holder?: string;
  incomplete?: boolean;
  item?: string;
  lacks_input?: boolean;
  landing?: Landing;
  last_failure?: Previous;
  lease?: string;
  loop?: string;
  max_attempts?: number;
  missed_keepalives?: number;
  moot?: boolean;
  needs?: string[];
  partial_omitted?: number;
  partial_refs?: string[];
  path?: string;
  poster?: string;
  previous?: Previous[];
  priority?: number;
  question?: boolean;
  reason?: string;
  reason_line?: string;
  result_ref?: string;
  retried?: Retried;
  retries?: Retries;
  rounds?: Rounds;
  rule?: string;
  running?: Attempt;
  sleeping?: boolean;
  standing?: string;
  standing_reason?: string;
  time_limit_ms?: number;
  ttl_ms?: number;
  unmet_needs?: number;
  wait?: string;
  waits_for_room?: boolean;
};

export type Conversation = {
  desk_id: string;
  thread_root: number | null;
};

export type Counts = {
  entries: number;
  ready: number;
  held: number;
  delayed: number;
  parked: number;
  done: number;
  blocked: number;
  assigned?: number;
  cancelled?: number;
  pattern?: string;
};

export type Credential = {
  id: string;
  principal: string;
  roles: string[];
  state: string;
  author: string;
  admits_nodes?: boolean;
  boards?: string[];
  certificate?: string;
  expires_in_ms?: number;
  keys?: string[];
  revoked_by?: string;
  revoked_time?: string;
  time?: string;
};

export type DiffRow = {
  key: string;
  change: string;
  after: KeyVersion;
  before?: KeyVersion;
  count_after?: number;
  count_before?: number;
};

export type Digest = {
  from: number;
  through: number;
  rows: number;
  generation: number;
  evidence: number[];
  pinned: number[];
  produced_by: string;
  evidence_omitted?: number;
};

export type DiskBudget = {
  budget_bytes: number;
  used_bytes: number;
  reserve_bytes: number;
  source: string;
  copies?: number;
  largest_board?: string;
  largest_board_bytes?: number;
  safe_bytes?: number;
  smallest_node?: string;
  smallest_node_bytes?: number;
};

export type DiskRoom = {
  disk_bytes: number;
  memory_bytes: number;
  large_value_bytes: number;
  reference_bytes: number;
};

export type EachLimits = {
  overrides: number;
  budgets?: QueueBudget[];
  max_running?: number;
  rate?: Rate;
};

export type Ended = {
  key: string;
  generation: number;
  cause: string;
  time: string;
  path?: string;
};

export type EndedClaim = {
  lease: string;
  key: string;
  generation: number;
  cause: string;
  time: string;
  path?: string;
};

export type EndedQueue = {
  rev: number;
  counts: Counts;
  stuck: number;
  parked: Claim[];
  feeders?: Feeders;
  for_others?: number;
  open?: boolean;
  owed?: number;
  rules?: Rule[];
  stranded?: Stranded;
  sums?: Record<string, number>;
  withdrawn?: Withdrawn;
};

export type Entry = {
  key: string;
  version: number;
  rev: number;
  bytes: number;
  author: string;
  time: string;
  t_ms: number;
  acting_for?: string;
  attachments?: Attachment[];
  cites?: string[];
  deleted?: boolean;
  erased?: boolean;
  execution?: string;
  for_claim?: LeaseRef;
  generation?: number;
  late?: boolean;
  loop?: string;
  source?: string;
  summary?: string;
  value?: unknown;
};

export type Erased = {
  dry_run: boolean;
  records: number;
  results: number;
  bytes: number;
  running: number;
  copies: number;
  matches: string[];
  citing: string[];
  more_citing: number;
  boards: string[];
  below: string[];
  limited?: boolean;
  replayed?: boolean;
  scrub?: Scrub;
  scrub_point?: number;
};

export type Event = {
  rev: number;
  sub: number;
  time: string;
  t_ms: number;
  kind: string;
  acting_for?: string;
  author?: string;
  call_id?: string;
  cause?: string;
  code?: string;
  execution?: string;
  generation?: number;
  holder?: string;
  idempotency_key?: string;
  key?: string;
  label?: string;
  loop?: string;
  nested?: boolean;
  oldest_rev?: number;
  path?: string;
  prior_generation?: number;
  prior_version?: number;
  reason?: string;
  seq?: number;
  to?: string;
  version?: number;
};

export type EventPage = {
  outcome: string;
  rev: number;
  events: FeedEvent[];
  cursor: string;
  has_more: boolean;
  unmatched?: string[];
};

export type Execution = {
  execution: string;
  time: string;
  rev: number;
  author: string;
  fresh_phases: boolean;
};

export type ExpectedKey = {
  key: string;
  type: string;
};

export type Expert = {
  topic: string;
  agent: string;
  weight: number;
  specialisation: number;
  credibility: number;
  prior: number;
  deferred: boolean;
};

export type ExportedPhase = {
  name: string;
  status: string;
  owner: string | null;
  version: number;
  data: Record<string, unknown> | null;
  locked_by: string | null;
  locked_until: string | null;
  lock_generation: number;
  dependencies: string[];
  expected_data: Record<string, string>;
  strict: boolean;
  inputs: Record<string, number>;
  stale_inputs: boolean;
};

export type FailureExample = {
  key: string;
  reason: string;
};

export type FailureGroup = {
  id: string;
  reason: string;
  count: number;
  parked: number;
  example: FailureExample;
  time?: string;
};

export type FeedEvent = {
  rev: number;
  sub: number;
  time: string;
  t_ms: number;
  kind: string;
  acting_for?: string;
  attachments?: Attachment[];
  author?: string;
  call_id?: string;
  cause?: string;
  code?: string;
  execution?: string;
  generation?: number;
  holder?: string;
  idempotency_key?: string;
  invalidated?: Invalidation;
  key?: string;
  label?: string;
  loop?: string;
  nested?: boolean;
  oldest_rev?: number;
  outdated?: boolean;
  path?: string;
  prior_generation?: number;
  prior_version?: number;
  reason?: string;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  seq?: number;
  to?: string;
  value?: unknown;
  value_gone?: boolean;
  version?: number;
};

export type Feeders = {
  awaited: number;
  later: number;
  paused: number;
  parked: number;
  stuck: number;
  posted_before: number;
  note?: string;
  patterns?: string[];
};

export type FileAnswer = {
  changed?: string[];
  deleted?: boolean;
  files?: FileRow[];
  from_line?: number;
  gone?: string[];
  instructions?: string;
  lines?: number;
  more?: boolean;
  notice?: string;
  path?: string;
  text?: string;
  unseen?: number;
  unseen_ids?: string[];
};

export type FileRow = {
  id: string;
  path: string;
  version: number;
  author: string;
};

export type Forecast = {
  pattern: string;
  left: number;
  per_second: number;
  held_back?: string;
  open?: boolean;
  partly?: boolean;
  rule?: string;
  time_left_ms?: number;
  unknown?: string;
};

export type Grant = Result & {
  loop: string;
  lease: string;
  attempt: number;
  input?: unknown;
  input_gone?: boolean;
  no_steps?: boolean;
  renew?: Renew;
  value_is_input?: boolean;
};

export type GraphEdge = {
  from: string;
  to: string;
  kind: string;
};

export type GraphNode = {
  key: string;
  level: number;
  counts?: Counts;
  incomplete?: boolean;
  more_dependents?: number;
  more_prerequisites?: number;
  standing?: string;
  status?: string;
};

export type Hit = {
  ref: string;
  kind: string;
  key: string;
  author: string;
  time: string;
  score: number;
  snippet: string;
  bytes: number;
  invalidated?: Invalidation;
  outdated?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  source?: string;
  summary?: string;
  superseded?: boolean;
  truncated?: boolean;
};

export type Inbox = {
  rev: number;
  messages: Letter[];
  more: number;
  read_through: number;
  header_note?: string;
};

export type InputGaps = {
  doubtful_source?: string;
  feeders?: number;
  gone?: number;
  invalidated?: number;
  outdated_by?: string;
  parked?: number;
  perhaps_gone?: number;
};

export type InputNotes = {
  deleted_cause?: string;
  input_gaps?: InputGaps;
  input_marks?: MarkedRef[];
  input_warnings?: string[];
  more_input_marks?: number;
};

export type InvalidatedSource = {
  ref: string;
  by: string;
  used_in: string;
};

export type Invalidation = {
  by: string;
  time: string;
  rev: number;
  acting_for?: string;
  reason?: string;
};

export type ItemResult = {
  key: string;
  input: unknown;
  result: unknown;
  worker: string;
  attempts: number;
  done_at: string;
  work_ms: number;
  attachments?: Attachment[];
  incomplete?: boolean;
  input_attachments?: Attachment[];
  input_gaps?: InputGaps;
  input_gone?: boolean;
  input_mark?: MarkedRef;
  input_ref?: string;
  input_warnings?: string[];
  landing?: Landing;
  moot?: boolean;
  posted_pos?: number;
  repeated_step?: string;
  result_gone?: boolean;
  result_mark?: MarkedRef;
  result_ref?: string;
  result_warnings?: string[];
  result_withheld?: boolean;
  run_partial?: string;
  run_sums?: Record<string, number>;
  standing?: string;
  sums?: Record<string, number>;
};

export type JobStep = {
  name: string;
  bytes: number;
  generation: number;
  author: string;
  time: string;
  value?: unknown;
};

export type JobWait = {
  name: string;
  state: string;
  pending: number;
  done: number;
  failed: number;
  since: string;
  any?: boolean;
  ends_in_ms?: number;
  failure?: string;
  patterns?: string[];
  sleep?: boolean;
};

export type KeyRow = {
  key: string;
  version: number;
  rev: number;
  author: string;
  time: string;
  t_ms: number;
  bytes: number;
  count?: number;
  invalidated?: boolean;
  outdated?: boolean;
  rests_on_invalidated?: boolean;
  rests_on_unknown?: boolean;
  summary?: string;
};

export type KeyVersion = {
  key: string;
  version: number;
  rev: number;
  bytes: number;
  author: string;
  time: string;
  t_ms: number;
  acting_for?: string;
  attachments?: Attachment[];
  cites?: string[];
  deleted?: boolean;
  erased?: boolean;
  execution?: string;
  for_claim?: LeaseRef;
  generation?: number;
  invalidated?: Invalidation;
  late?: boolean;
  loop?: string;
  outdated?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  source?: string;
  summary?: string;
  value?: unknown;
};

export type Landing = {
  stage: string;
  branch: string;
  generation: number;
  since: string;
  command?: string;
  commit?: string;
  files?: string[];
  files_changed?: number;
  ignored?: string[];
  only_on?: string;
  problem?: string;
  ref?: string;
  sent_back?: boolean;
};

export type Leader = {
  node_id: string;
  name: string;
  grpc_addr: string;
};

export type Leadership = {
  term: number;
  node_id: string;
  time: string;
  resumed: boolean;
};

export type Lease = {
  key: string;
  state: string;
  generation: number;
  attempts: number;
  posted: boolean;
  status: string;
  acquired_at?: string;
  after?: string[];
  blocked_by?: string[];
  ended_at?: string;
  ended_by?: string;
  expires_at_estimate?: string;
  expires_in_ms?: number;
  for?: string;
  free_in_ms?: number;
  has_attachments?: boolean;
  heartbeat_at?: string;
  held_back?: string;
  held_up_by?: string;
  holder?: string;
  incomplete?: boolean;
  item?: string;
  lacks_input?: boolean;
  landing?: Landing;
  last_failure?: Previous;
  loop?: string;
  max_attempts?: number;
  missed_keepalives?: number;
  moot?: boolean;
  needs?: string[];
  partial_omitted?: number;
  partial_refs?: string[];
  path?: string;
  poster?: string;
  previous?: Previous[];
  priority?: number;
  question?: boolean;
  reason?: string;
  reason_line?: string;
  result_ref?: string;
  retried?: Retried;
  retries?: Retries;
  rounds?: Rounds;
  rule?: string;
  running?: Attempt;
  sleeping?: boolean;
  standing?: string;
  standing_reason?: string;
  time_limit_ms?: number;
  ttl_ms?: number;
  unmet_needs?: number;
  wait?: string;
  waits_for_room?: boolean;
};

export type LeaseRef = {
  key: string;
  generation: number;
};

export type Letter = {
  message: number;
  from: string;
  to: string[];
  text: string;
  desk: string;
  at: string;
  archived_by?: number;
  from_item?: string;
  invalidated?: Invalidation;
  outdated?: boolean;
  person?: boolean;
  reply_to?: number;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  superseded_by?: number;
};

export type ListedItem = {
  key: string;
  etag: string;
  effect: string;
};

export type LogPiece = {
  stdout: boolean;
  text: string;
  data?: string;
  dropped?: number;
};

export type Mark = {
  invalidated?: Invalidation;
  outdated?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
};

export type MarkedRef = {
  ref: string;
  invalidated?: Invalidation;
  outdated?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
};

export type Match = {
  key: string;
  author?: string;
  claim?: Claim;
  error?: Preview;
  input?: Preview;
  result?: Preview;
  stalled?: boolean;
  summary?: string;
  time?: string;
  value?: Preview;
  version?: number;
};

export type Member = {
  member: string;
  state: string;
  delivery: string;
  sent: number;
  delivered: number;
  read: number;
  notified: number;
  waits: number;
  wait_ms: number;
  idle_ms: number;
  refusals: RefusalCount[];
  notify_unwired: boolean;
  tools_unwired: boolean;
  ended_at?: string;
  gone?: boolean;
  last_action?: string;
  last_key?: string;
  last_seen_at?: string;
  open_loops?: number;
  started_at?: string;
  status?: string;
};

export type MemoryBudget = {
  budget_bytes: number;
  used_bytes: number;
  reserve_bytes: number;
  source: string;
  largest_board?: string;
  largest_board_bytes?: number;
  safe_bytes?: number;
  smallest_node?: string;
  smallest_node_bytes?: number;
};

export type Mention = {
  offset: number;
  text: string;
  desk?: string;
  name?: string;
  quiet?: boolean;
};

export type Message = {
  sequence: number;
  parent: number | null;
  author: Author;
  content: string;
  desk: string;
  kind: string;
  time: string;
  rev: number;
  replies: number;
  acting_for?: string;
  archived_by?: number;
  cites?: string[];
  digest?: Digest;
  execution?: string;
  invalidated?: Invalidation;
  loop?: string;
  outdated?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  sidecar?: Sidecar;
  superseded_by?: number;
};

export type MessageTrace = {
  offset: number;
  kind: string;
  cites?: number[];
  target?: number;
  text?: string;
  topic?: string;
};

export type Namespace = {
  pattern: string;
  mode: string;
  counts?: Counts;
  keep_done?: number;
  keep_done_ms?: number;
  keep_ms?: number;
  keep_results?: boolean;
  lease_ms?: number;
  max_attempts?: number;
  max_value_bytes?: number;
  one_line?: boolean;
  purpose?: string;
  unique?: boolean;
  writer?: string;
};

export type NamespaceStats = {
  entries: number;
  ready: number;
  held: number;
  delayed: number;
  parked: number;
  done: number;
  blocked: number;
  assigned?: number;
  cancelled?: number;
  conflicts?: number;
  default_lease_ms?: number;
  expiries?: number;
  fence_rejections?: number;
  heard_afterwards?: number;
  p95_ms?: number;
  pattern?: string;
  reclaims?: number;
  samples?: number;
};

export type Need = {
  key: string;
  purged?: boolean;
  result_ref?: string;
};

export type NextClaim = Result & {
  attempt?: number;
  input?: unknown;
  input_gone?: boolean;
  lease?: string;
  no_steps?: boolean;
  renew?: Renew;
  value_is_input?: boolean;
};

export type Node = {
  name: string;
  id: string;
  role: string;
  suffrage: string;
  ready: boolean;
  grpc_addr: string;
  raft_addr: string;
  version: string;
  term: number;
  applied: number;
  commit: number;
  first_log: number;
  last_log: number;
  snapshot_index: number;
  last_contact_ms: number;
  state_bytes: number;
  log_bytes: number;
  disk_free_bytes: number;
  oldest_log_ms: number;
  last_restore_ms: number;
  slowest_store_ms: number;
  snapshots_sent: number;
  uptime_ms: number;
  watchers: number;
  sessions: number;
  admission_refused: number;
  attachments?: AttachmentStore;
  backups?: Backups;
  digest?: string;
  digest_index?: number;
  max_level?: number;
  memory_bytes?: number;
  note?: string;
  round_trips?: RoundTrip[];
  volume_bytes?: number;
  volume_copies?: number;
};

export type Notice = {
  subject: string;
  text: string;
  quiet_ms: number;
};

export type Observation = {
  outcome: string;
  text: string;
  news_rev?: number;
  ref?: string;
  version?: number;
};

export type OlderBackups = {
  node: string;
  directory: string;
  files: number;
};

export type PathLock = {
  path: string;
  holder: string;
  loop: string;
  ended?: boolean;
  expires_in_ms?: number;
  generation?: number;
  item?: string;
  renewed?: boolean;
  since?: string;
  ttl_ms?: number;
  waiting?: boolean;
};

export type PendingScrub = {
  node: string;
  why: string;
};

export type Phase = {
  id: string;
  status: string;
  version: number;
  expected_data: ExpectedKey[];
  inputs: PhaseInput[];
  time: string;
  data?: Record<string, unknown>;
  dependencies?: string[];
  execution?: string;
  lock_generation?: number;
  locked_by?: string;
  locked_until?: string;
  name?: string;
  owner?: string;
  stale_inputs?: boolean;
  strict?: boolean;
};

export type PhaseConflict = {
  id: string;
  phase: string;
  base_version: number;
  current_version: number;
  overlap: string[];
  raised_by: string;
  time: string;
  current?: unknown;
  local?: unknown;
  resolution?: string;
  resolved_by?: string;
  resolved_version?: number;
};

export type PhaseInput = {
  phase: string;
  version: number;
};

export type PlanChange = {
  key: string;
  version: number;
  author: string;
  deleted?: boolean;
};

export type Preview = {
  text: string;
  bytes: number;
  gone?: boolean;
  invalidated?: Invalidation;
  outdated?: boolean;
  ref?: string;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  truncated?: boolean;
  withheld?: boolean;
};

export type Previous = {
  owner: string;
  generation: number;
  ended_by: string;
  ended_at?: string;
  forgotten?: boolean;
  input_ref?: string;
  loop?: string;
  outdated_refs?: string[];
  partial_omitted?: number;
  partial_refs?: string[];
  reason?: string;
  reason_line?: string;
};

export type Problem = {
  title: string;
  status: number;
  add_namespace?: Namespace;
  attempts?: number;
  author?: string;
  author_time?: string;
  cancelled?: boolean;
  changed?: number;
  children?: number;
  children_left?: number;
  children_left_keys?: string[];
  children_unknown?: boolean;
  code?: string;
  counts?: Counts;
  deleted_cause?: string;
  dependents?: number;
  depth?: number;
  detail?: string;
  done?: number;
  duplicate_of?: string;
  ended?: Ended[];
  erased?: Erased;
  expires_in_ms?: number;
  failed_guard?: number;
  failed_op?: number;
  field?: string;
  file?: FileAnswer;
  finish_only?: boolean;
  forbidden?: number;
  generation?: number;
  got?: number;
  has_attachments?: boolean;
  header_note?: string;
  held?: number;
  hint?: string;
  holder?: string;
  holder_loop?: string;
  in_the_way?: string[];
  incarnation?: string;
  input_gaps?: InputGaps;
  input_marks?: MarkedRef[];
  input_warnings?: string[];
  invalidated?: Invalidation;
  key?: string;
  largest_board?: string;
  largest_board_bytes?: number;
  late?: boolean;
  limit?: number;
  locks?: PathLock[];
  loop?: string;
  loop_ttl_ms?: number;
  merged?: boolean;
  message?: string;
  missing?: string[];
  more_input_marks?: number;
  namespace?: string;
  needs?: Need[];
  next?: number;
  next_step?: string;
  offered?: boolean;
  offset?: number;
  oldest_rev?: number;
  open?: boolean;
  outcome?: string;
  outdated?: number;
  outdated_keys?: string[];
  overlap?: string[];
  path?: string;
  posted_version?: number;
  previous?: Previous[];
  proposed?: string;
  reason?: string;
  ref?: string;
  renewed?: boolean;
  replayed?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  result_ref?: string;
  results?: Result[];
  retried?: Retried;
  retry_after_ms?: number;
  rev?: number;
  rule?: string;
  scrub?: Scrub;
  skipped?: number;
  stale?: number;
  text?: string;
  theirs?: string[];
  time_limit_in_ms?: number;
  traceparent?: string;
  tracestate?: string;
  ttl_ms?: number;
  type?: string;
  value?: unknown;
  value_gone?: boolean;
  version?: number;
  warning?: string;
  withdrawn?: number;
  your_generation?: number;
  your_lease?: Ended;
  your_version?: number;
};

export type Process = {
  host: string;
  pid: number;
  backs_off_alone?: boolean;
  pattern?: string;
  slot?: number;
  worker_id?: string;
};

export type ProcessRow = {
  process: Process;
  failures: number;
  backing_off: boolean;
  draining?: boolean;
  failing_groups?: string[];
  failing_slots?: number[];
  last_error?: string;
  last_error_key?: string;
  last_error_line?: string;
  probe_in_ms?: number;
  rests_ms?: number;
  retry_for_ms?: number;
  rides_out_ms?: number;
};

export type QueueBudget = {
  text: string;
  name: string;
  limit: number;
  spent: number;
  left: number;
  reserved: number;
  stops: boolean;
  unreported: number;
  by_operator: boolean;
  since: string;
  estimated?: number;
  per_job?: number;
  per_ms?: number;
  reported?: number;
  unreported_lost?: number;
};

export type Rate = {
  count: number;
  per_ms: number;
};

export type ReadPair = {
  reader: string;
  author: string;
  reads: number;
};

export type Reader = {
  principal: string;
  lowest_version: number;
  highest_version: number;
  reads: number;
  time: string;
  loop?: string;
  perhaps?: boolean;
};

export type RefusalCount = {
  reason: string;
  count: number;
};

export type Renew = {
  leases: string[];
  ttl_ms: number;
};

export type Result = {
  attempts?: number;
  author?: string;
  author_time?: string;
  cancelled?: boolean;
  code?: string;
  counts?: Counts;
  deleted_cause?: string;
  depth?: number;
  duplicate_of?: string;
  ended?: Ended[];
  expires_in_ms?: number;
  failed_guard?: number;
  failed_op?: number;
  field?: string;
  file?: FileAnswer;
  finish_only?: boolean;
  generation?: number;
  got?: number;
  has_attachments?: boolean;
  header_note?: string;
  hint?: string;
  holder?: string;
  holder_loop?: string;
  in_the_way?: string[];
  incarnation?: string;
  input_gaps?: InputGaps;
  input_marks?: MarkedRef[];
  input_warnings?: string[];
  invalidated?: Invalidation;
  key?: string;
  largest_board?: string;
  largest_board_bytes?: number;
  late?: boolean;
  limit?: number;
  locks?: PathLock[];
  loop?: string;
  loop_ttl_ms?: number;
  merged?: boolean;
  message?: string;
  missing?: string[];
  more_input_marks?: number;
  namespace?: string;
  needs?: Need[];
  next?: number;
  offered?: boolean;
  offset?: number;
  oldest_rev?: number;
  open?: boolean;
  outcome?: string;
  outdated?: boolean;
  overlap?: string[];
  path?: string;
  posted_version?: number;
  previous?: Previous[];
  proposed?: string;
  reason?: string;
  renewed?: boolean;
  replayed?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  result_ref?: string;
  results?: Result[];
  retried?: Retried;
  retry_after_ms?: number;
  rev?: number;
  rule?: string;
  text?: string;
  theirs?: string[];
  time_limit_in_ms?: number;
  traceparent?: string;
  tracestate?: string;
  ttl_ms?: number;
  value?: unknown;
  value_gone?: boolean;
  version?: number;
  warning?: string;
  your_generation?: number;
  your_lease?: Ended;
  your_version?: number;
};

export type Retried = {
  by: string;
  input_ref?: string;
  note?: string;
  result_ref?: string;
  worker?: string;
};

export type Retries = {
  failures: number;
  paused_ms: number;
  retry_for_ms: number;
  needs_second_slot?: boolean;
};

export type RetryWait = {
  pattern: string;
  items: number;
  rides_out: boolean;
  ends_in_ms: number;
  last_error_key: string;
  last_error: string;
  message: string;
  hint: string;
  failure?: string;
  last_error_line?: string;
  need_second_slot?: number;
  next_in_ms?: number;
  pausing?: number;
};

export type Room = {
  board_bytes: number;
  item_bytes: number;
  budget_bytes?: number;
};

export type RoomUse = {
  principal: string;
  namespace: string;
  bytes: number;
  records: number;
  largest_key?: string;
  largest_key_bytes?: number;
};

export type RoundTrip = {
  node_id: string;
  reachable: boolean;
  ms?: number;
};

export type Rounds = {
  count: number;
  reviewer: string;
  since: string;
};

export type Rule = {
  pattern: string;
  paused: boolean;
  open: boolean;
  running: number;
  author: string;
  budgets?: QueueBudget[];
  changed_at?: string;
  counts?: Counts;
  each?: EachLimits;
  each_of?: string;
  fair?: boolean;
  group?: string;
  has_budget?: boolean;
  holds_back?: string;
  max_running?: number;
  own?: string[];
  rate?: Rate;
  reason?: string;
  recent_grants?: number;
  shared_budgets?: SharedBudget[];
  version?: number;
  warning?: string;
};

export type Run = {
  counts: Counts;
  sums: Record<string, number>;
  began_at?: string;
  ended_at?: string;
  perhaps_removed?: number;
  removed?: number;
};

export type RunEvent = {
  kind: string;
  cursor: string;
  key: string;
  progress?: string;
  reason?: string;
  result?: unknown;
  result_gone?: boolean;
  state?: string;
  step?: string;
  value?: unknown;
};

export type Scrub = {
  scrub_point: number;
  pending: PendingScrub[];
  older_backups: OlderBackups[];
};

export type Selected = {
  key: string;
  version: number;
  rev: number;
  bytes: number;
  author: string;
  time: string;
  t_ms: number;
  acting_for?: string;
  attachments?: Attachment[];
  cites?: string[];
  deleted?: boolean;
  erased?: boolean;
  execution?: string;
  for_claim?: LeaseRef;
  generation?: number;
  invalidated?: Invalidation;
  late?: boolean;
  loop?: string;
  outdated?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  score?: number;
  source?: string;
  summary?: string;
  value?: unknown;
};

export type SentBack = {
  key: string;
  by: string;
};

export type Settings = {
  max_value_bytes: number;
  max_board_bytes: number;
  history_versions: number;
  max_changes: number;
  max_notes: number;
  max_change_age_ms: number;
  max_tombstones: number;
  max_audit: number;
  conflict_names: number;
  lease_states: number;
  max_files: number;
  max_file_bytes: number;
  max_file_lines: number;
  max_files_bytes: number;
  file_writes: number;
  file_window_ms: number;
  max_file_wait_ms: number;
  any_file_rate: number;
  namespaces: Namespace[];
  keep_logs?: boolean;
  max_attachment_bytes?: number;
  max_board_attachment_bytes?: number;
  max_item_attachment_bytes?: number;
  max_rounds?: number;
  members?: string[];
  without?: string[];
};

export type SharedBudget = {
  name: string;
};

export type Sidecar = {
  traces: MessageTrace[];
  mentions: Mention[];
  parts: unknown[];
  sidecar_discarded?: boolean;
};

export type Standing = {
  topic: string;
  supporters: string[];
  weight: number;
  refuted_by: string[];
  carried: boolean;
};

export type Stats = {
  board: string;
  rev: number;
  oldest_rev: number;
  keys: number;
  bytes: number;
  loops_active: number;
  sets: number;
  appends: number;
  deletes: number;
  conflicts: number;
  conflict_rate: number;
  persistent_conflicts: number;
  claims: number;
  reclaims: number;
  expiries: number;
  late_renewals: number;
  completes: number;
  fence_rejections: number;
  refusals: number;
  notes_suppressed: number;
  parked: number;
  parks: number;
  namespaces: NamespaceStats[];
  cross_reads: number;
  reads_dropped: number;
  read_pairs: ReadPair[];
  newest_persistent_conflicts: Event[];
  advice: string[];
  attachment_bytes?: number;
  cancelled?: number;
};

export type Stranded = {
  items: number;
  needs: string;
  key?: string;
};

export type StuckAdvice = {
  message: string;
  hint: string;
};

export type SyncGrant = Result & {
  loop: string;
  lease: string;
  attempt: number;
  if_overdue?: string;
  input?: unknown;
  input_gone?: boolean;
  no_steps?: boolean;
  renew?: Renew;
  steps?: JobStep[];
  value_is_input?: boolean;
};

export type SyncNoMore = Result & {
  add_namespace?: unknown;
  lease?: string;
  next_step?: string;
  status?: number;
};

export type SyncOutcome = Result & {
  claims?: SyncGrant[];
  lease?: string;
  logs_off?: boolean;
  next_step?: string;
  no_more?: SyncNoMore;
  outlook?: string;
  status?: number;
};

export type Thread = {
  root: number;
  author: string;
  opening: string;
  replies: number;
  latest: number;
  latest_author: string;
  latest_time: string;
  invalidated?: Invalidation;
  outdated?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
};

export type Tool = {
  name: string;
  description: string;
  input_schema: Record<string, unknown>;
};

export type TraceRow = {
  ref: string;
  cites_it: boolean;
  distance: number;
  author?: string;
  gone?: boolean;
  invalidated?: Invalidation;
  rev?: number;
  source?: string;
  time?: string;
};

export type TracedRecord = {
  key: string;
  version: number;
  rev: number;
  bytes: number;
  author: string;
  time: string;
  t_ms: number;
  acting_for?: string;
  attachments?: Attachment[];
  cites?: string[];
  deleted?: boolean;
  erased?: boolean;
  execution?: string;
  for_claim?: LeaseRef;
  generation?: number;
  invalidated?: Invalidation;
  late?: boolean;
  loop?: string;
  outdated?: boolean;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  source?: string;
  summary?: string;
  value?: unknown;
};

export type TreeItem = {
  key: string;
  depth: number;
  status: string;
  own: Record<string, number>;
  counts: Counts;
  sums: Record<string, number>;
  children: number;
  forgotten?: boolean;
  incomplete?: boolean;
  next?: string;
  partial?: string;
  removed?: string;
  shared?: boolean;
  sleeping?: boolean;
  standing?: string;
  wait?: string;
};

export type Trigger = {
  name: string;
  on: string;
  event: string;
  post: string;
  items: string;
  max_depth: number;
  author: string;
  time: string;
  posted: number;
  waiting: number;
  catching_up?: boolean;
  cause?: string;
  cron?: string;
  every_ms?: number;
  existing?: boolean;
  held_up?: string;
  held_up_since?: string;
  last_item?: string;
  next?: string[];
  paused?: boolean;
  paused_by?: string;
  reason?: string;
  removed?: boolean;
  stalled_for_ms?: number;
  stalled_since?: string;
  tz?: string;
  value?: unknown;
  version?: number;
  warning?: string;
};

export type TriggerChange = {
  outcome: string;
  rev: number;
  name: string;
  items: string;
  changed: boolean;
  next?: string[];
  paused?: boolean;
  paused_by?: string;
  replayed?: boolean;
  warning?: string;
};

export type TxnResult = Result & {
  lease?: string;
};

export type UnfinishedItem = {
  key: string;
  input: unknown;
  result: unknown;
  worker: string;
  attempts: number;
  status: string;
  posted_pos: number;
  attachments?: Attachment[];
  blocked_by?: string[];
  incomplete?: boolean;
  input_attachments?: Attachment[];
  input_gaps?: InputGaps;
  input_gone?: boolean;
  input_mark?: MarkedRef;
  input_ref?: string;
  input_warnings?: string[];
  landing?: Landing;
  moot?: boolean;
  reason?: string;
  reason_line?: string;
  repeated_step?: string;
  result_mark?: MarkedRef;
  result_warnings?: string[];
  run_partial?: string;
  run_sums?: Record<string, number>;
  standing?: string;
  sums?: Record<string, number>;
};

export type Unlocked = {
  outcome: string;
  unlocked: number;
  rev: number;
  ended?: Ended[];
  has_more?: boolean;
  held_by_others?: number;
  locks?: PathLock[];
  replayed?: boolean;
};

export type Unserved = {
  pattern: string;
  items: number;
  first_key: string;
  for?: string;
};

export type Upload = {
  name: string;
  size: number;
  sha256: string;
  ticket: string;
  executable?: boolean;
};

export type Watermark = {
  conversation: Conversation;
  watermark: number;
  present_above_watermark: number[];
};

export type Watermarks = {
  format: number;
  conversations: Watermark[];
};

export type WhyRow = {
  what: string;
  who: string;
  about: string;
  since: string;
  command?: string;
  ends_in_ms?: number;
  route?: string;
};

export type Withdrawn = {
  outdated: number;
  invalidated: number;
  moot_done: number;
  moot_cancelled: number;
  outdated_jobs: number;
  erased?: number;
  remedy?: string;
  without_input?: number;
};

export type Worker = {
  name: string;
  held: number;
  waiting: number;
  done: number;
  failed: number;
  per_second: number;
  last_error?: WorkerError;
  last_seen?: string;
  processes?: ProcessRow[];
};

export type WorkerAdvice = {
  ask_again_ms?: number;
  max_attempts?: number;
  pattern?: string;
  queue?: EndedQueue;
  stuck?: StuckAdvice;
  ttl_ms?: number;
  verdict?: string;
};

export type WorkerError = {
  key: string;
  time: string;
  text: string;
  bytes: number;
  gone?: boolean;
  invalidated?: Invalidation;
  outdated?: boolean;
  ref?: string;
  rests_on_invalidated?: string[];
  rests_on_more?: boolean;
  rests_on_unknown?: boolean;
  truncated?: boolean;
  withheld?: boolean;
};

/** The JSON answer with status 200 of each route, by its operationId. */
export interface Answers {
  /** GET / */
  getIndex: {
    name: string;
    version: string;
    start: string[];
    openapi: string;
    mcp: string;
    authorities: string;
    routes: Record<string, string>;
  };
  /** GET /openapi.json */
  getOpenAPI: Record<string, unknown>;
  /** GET /v1/boards */
  listBoards: {
    boards: BoardRow[];
  };
  /** POST /v1/boards */
  createBoard: Result;
  /** DELETE /v1/boards/{board} */
  deleteBoard: Result;
  /** GET /v1/boards/{board} */
  getBoard: {
    board: string;
    rev: number;
    incarnation: string;
    bytes: number;
    compacted_rev: number;
    settings_version: number;
    max_value_bytes: number;
    max_board_bytes: number;
    history_versions: number;
    max_changes: number;
    max_notes: number;
    max_change_age_ms: number;
    max_tombstones: number;
    max_audit: number;
    conflict_names: number;
    lease_states: number;
    max_files: number;
    max_file_bytes: number;
    max_file_lines: number;
    max_files_bytes: number;
    file_writes: number;
    file_window_ms: number;
    max_file_wait_ms: number;
    any_file_rate: number;
    namespaces: Namespace[];
    backlogs?: Backlog[];
    closed_rev?: number;
    created_at?: string;
    digest?: string;
    disk_room?: DiskRoom;
    execution?: string;
    execution_rev?: number;
    keep_logs?: boolean;
    max_attachment_bytes?: number;
    max_board_attachment_bytes?: number;
    max_item_attachment_bytes?: number;
    max_rounds?: number;
    members?: string[];
    room?: Room;
    without?: string[];
  };
  /** GET /v1/boards/{board}/activity */
  getActivity: {
    rev: number;
    from: string;
    time: string;
    step_ms: number;
    truncated: boolean;
    points: ActivityPoint[];
  };
  /** POST /v1/boards/{board}/append/{key} */
  appendItem: Result;
  /** GET /v1/boards/{board}/asked */
  listAsked: {
    items: AwaitedItem[];
    next?: string;
  };
  /** GET /v1/boards/{board}/attachments */
  listAttachments: {
    rev: number;
    rows: AttachmentsRow[];
    next?: string;
  };
  /** GET /v1/boards/{board}/claims */
  listClaims: {
    rev: number;
    claims: Claim[];
    has_more?: boolean;
    next?: string;
  };
  /** POST /v1/boards/{board}/claims */
  claim: {
    loop: string;
    attempt?: number;
    attempts?: number;
    author?: string;
    author_time?: string;
    cancelled?: boolean;
    code?: string;
    counts?: Counts;
    deleted_cause?: string;
    depth?: number;
    duplicate_of?: string;
    ended?: Ended[];
    expires_in_ms?: number;
    failed_guard?: number;
    failed_op?: number;
    field?: string;
    file?: FileAnswer;
    finish_only?: boolean;
    generation?: number;
    got?: number;
    has_attachments?: boolean;
    header_note?: string;
    hint?: string;
    holder?: string;
    holder_loop?: string;
    in_the_way?: string[];
    incarnation?: string;
    input?: unknown;
    input_gaps?: InputGaps;
    input_gone?: boolean;
    input_marks?: MarkedRef[];
    input_warnings?: string[];
    invalidated?: Invalidation;
    key?: string;
    largest_board?: string;
    largest_board_bytes?: number;
    late?: boolean;
    lease?: string;
    limit?: number;
    locks?: PathLock[];
    loop_ttl_ms?: number;
    merged?: boolean;
    message?: string;
    missing?: string[];
    more_input_marks?: number;
    namespace?: string;
    needs?: Need[];
    next?: number;
    no_steps?: boolean;
    offered?: boolean;
    offset?: number;
    oldest_rev?: number;
    open?: boolean;
    outcome?: string;
    outdated?: boolean;
    overlap?: string[];
    path?: string;
    posted_version?: number;
    previous?: Previous[];
    proposed?: string;
    reason?: string;
    renew?: Renew;
    renewed?: boolean;
    replayed?: boolean;
    rests_on_invalidated?: string[];
    rests_on_more?: boolean;
    rests_on_unknown?: boolean;
    result_ref?: string;
    results?: Grant[];
    retried?: Retried;
    retry_after_ms?: number;
    rev?: number;
    rule?: string;
    text?: string;
    theirs?: string[];
    time_limit_in_ms?: number;
    traceparent?: string;
    tracestate?: string;
    ttl_ms?: number;
    value?: unknown;
    value_gone?: boolean;
    value_is_input?: boolean;
    version?: number;
    warning?: string;
    your_generation?: number;
    your_lease?: Ended;
    your_version?: number;
  };
  /** POST /v1/boards/{board}/claims/batch */
  claimBatch: {
    outcome: string;
    rev: number;
    loop: string;
    claims: Grant[];
    no_more?: BatchItem;
    renew?: Renew;
    replayed?: boolean;
  };
  /** POST /v1/boards/{board}/claims/ended */
  listEndedClaims: {
    rev: number;
    ended: EndedClaim[];
  };
  /** POST /v1/boards/{board}/claims/finish */
  finishBatch: {
    outcome: string;
    rev: number;
    refused: number;
    results: BatchItem[];
    claims?: Grant[];
    loop?: string;
    no_more?: BatchItem;
    renew?: Renew;
    replayed?: boolean;
  };
  /** POST /v1/boards/{board}/claims/heartbeat */
  renewBatch: BatchOutcomes;
  /** POST /v1/boards/{board}/claims/report */
  reportBatch: {
    outcome: string;
    rev: number;
    refused: number;
    results: BatchItem[];
    logs_off: boolean;
    replayed?: boolean;
  };
  /** POST /v1/boards/{board}/claims/{lease}/add */
  addCounts: Result;
  /** POST /v1/boards/{board}/claims/{lease}/complete */
  completeClaim: Result & {
    claim?: NextClaim;
    renew?: Renew;
  };
  /** POST /v1/boards/{board}/claims/{lease}/credential */
  createJobCredential: {
    token: string;
    keys: string[];
  };
  /** POST /v1/boards/{board}/claims/{lease}/emit */
  emit: Result;
  /** POST /v1/boards/{board}/claims/{lease}/fail */
  failClaim: Result;
  /** POST /v1/boards/{board}/claims/{lease}/failed-files */
  keepFailedFiles: Result;
  /** POST /v1/boards/{board}/claims/{lease}/heartbeat */
  renewClaim: Result;
  /** POST /v1/boards/{board}/claims/{lease}/release */
  releaseClaim: Result;
  /** POST /v1/boards/{board}/claims/{lease}/report */
  reportClaim: {
    outcome: string;
    key: string;
    generation: number;
    logs_off: boolean;
  };
  /** GET /v1/boards/{board}/claims/{lease}/steps */
  getClaimSteps: {
    key: string;
    steps: JobStep[];
    next?: string;
  };
  /** POST /v1/boards/{board}/claims/{lease}/steps */
  storeSteps: Result;
  /** GET /v1/boards/{board}/claims/{lease}/wait */
  getClaimWait: {
    key: string;
    wait: JobWait;
    items: AwaitedItem[];
    next?: string;
  };
  /** POST /v1/boards/{board}/claims/{lease}/wait */
  waitFor: {
    suspended: boolean;
    key: string;
    wait: JobWait;
    items: AwaitedItem[];
    next?: string;
  };
  /** POST /v1/boards/{board}/close */
  closeBoard: Result;
  /** POST /v1/boards/{board}/compact */
  compactBoard: Result;
  /** GET /v1/boards/{board}/counts */
  getCounts: {
    rev: number;
    incarnation: string;
    time: string;
    closed: boolean;
    bytes: number;
    max_bytes: number;
    without: string[];
    queues: Counts[];
    completes?: number;
  };
  /** GET /v1/boards/{board}/diff */
  getDiff: {
    from_rev: number;
    to_rev: number;
    keys: DiffRow[];
    next?: string;
  };
  /** POST /v1/boards/{board}/erase */
  erase: Erased;
  /** GET /v1/boards/{board}/events */
  getEvents: EventPage;
  /** GET /v1/boards/{board}/executions */
  listExecutions: {
    rev: number;
    executions: Execution[];
    forgotten_rev?: number;
  };
  /** POST /v1/boards/{board}/executions */
  beginExecution: Result;
  /** GET /v1/boards/{board}/failures */
  getFailures: {
    rev: number;
    total: number;
    parked: number;
    others: number;
    groups: FailureGroup[];
  };
  /** GET /v1/boards/{board}/files */
  listFiles: Result;
  /** GET /v1/boards/{board}/files/{path} */
  viewFile: Result;
  /** GET /v1/boards/{board}/find */
  find: {
    rev: number;
    hits: Hit[];
    total: number;
    searched: number;
    left_out: string[];
    unmatched?: string[];
  };
  /** GET /v1/boards/{board}/follow/{key} */
  follow: {
    events: RunEvent[];
  };
  /** GET /v1/boards/{board}/forecast */
  getForecast: {
    rev: number;
    queues: Forecast[];
  };
  /** POST /v1/boards/{board}/fork */
  forkBoard: Result & {
  };
  /** GET /v1/boards/{board}/graph */
  getGraph: {
    rev: number;
    nodes: GraphNode[];
    edges: GraphEdge[];
  };
  /** GET /v1/boards/{board}/history/{key} */
  getHistory: {
    rev: number;
    versions: KeyVersion[];
    has_more: boolean;
    oldest_version: number;
  };
  /** POST /v1/boards/{board}/hooks/claude-code */
  claudeCodeHook: {
    hookSpecificOutput?: Record<string, string>;
    systemMessage?: string;
  };
  /** GET /v1/boards/{board}/inbox */
  readInbox: Inbox;
  /** POST /v1/boards/{board}/inbox */
  sendMessage: {
    outcome: string;
    message: number;
    rev: number;
    absent?: string[];
    header_note?: string;
    replayed?: boolean;
    warning?: string;
  };
  /** POST /v1/boards/{board}/inbox/read */
  markRead: Result;
  /** POST /v1/boards/{board}/invalidate */
  invalidateRecord: Result;
  /** POST /v1/boards/{board}/items */
  postItems: Result & {
    rows: number;
    posted: number;
    existing: number;
    different: number;
    attachments?: Attachment[];
    done_at?: string;
    incomplete?: boolean;
    input?: unknown;
    input_attachments?: Attachment[];
    input_gone?: boolean;
    input_mark?: MarkedRef;
    input_ref?: string;
    keys?: string[];
    landing?: Landing;
    moot?: boolean;
    repeated_step?: string;
    restored?: number;
    result?: unknown;
    result_mark?: MarkedRef;
    result_warnings?: string[];
    run_partial?: string;
    run_sums?: Record<string, number>;
    standing?: string;
    sums?: Record<string, number>;
    warnings?: string[];
    work_ms?: number;
    worker?: string;
  };
  /** POST /v1/boards/{board}/items/accept */
  acceptItems: {
    outcome: string;
    changed: number;
    dependents?: number;
    dry_run?: boolean;
    forbidden?: number;
    held?: number;
    items?: ListedItem[];
    replayed?: boolean;
    skipped?: number;
    unlisted?: number;
  };
  /** POST /v1/boards/{board}/items/answer */
  answerItem: Result;
  /** POST /v1/boards/{board}/items/cancel */
  cancelItems: {
    outcome: string;
    changed: number;
    children?: number;
    children_left?: number;
    children_left_keys?: string[];
    children_unknown?: boolean;
    dependents?: number;
    dry_run?: boolean;
    forbidden?: number;
    held?: number;
    items?: ListedItem[];
    replayed?: boolean;
    skipped?: number;
    unlisted?: number;
  };
  /** POST /v1/boards/{board}/items/edit */
  editItems: {
    outcome: string;
    changed: number;
    dependents?: number;
    done?: number;
    dry_run?: boolean;
    forbidden?: number;
    held?: number;
    hint?: string;
    items?: ListedItem[];
    replayed?: boolean;
    skipped?: number;
    unlisted?: number;
  };
  /** POST /v1/boards/{board}/items/release */
  releaseItems: Result & {
    count: number;
    changed?: number;
    dry_run?: boolean;
    items?: ListedItem[];
    skipped?: number;
    unlisted?: number;
  };
  /** POST /v1/boards/{board}/items/retry */
  retryItems: {
    count: number;
    attempts?: number;
    author?: string;
    author_time?: string;
    cancelled?: boolean;
    changed?: number;
    code?: string;
    counts?: Counts;
    deleted_cause?: string;
    dependents?: number;
    depth?: number;
    dry_run?: boolean;
    duplicate_of?: string;
    ended?: Ended[];
    expires_in_ms?: number;
    failed_guard?: number;
    failed_op?: number;
    field?: string;
    file?: FileAnswer;
    finish_only?: boolean;
    forbidden?: number;
    generation?: number;
    got?: number;
    has_attachments?: boolean;
    header_note?: string;
    held?: number;
    hint?: string;
    holder?: string;
    holder_loop?: string;
    in_the_way?: string[];
    incarnation?: string;
    input_gaps?: InputGaps;
    input_marks?: MarkedRef[];
    input_warnings?: string[];
    invalidated?: Invalidation;
    items?: ListedItem[];
    key?: string;
    largest_board?: string;
    largest_board_bytes?: number;
    late?: boolean;
    limit?: number;
    locks?: PathLock[];
    loop?: string;
    loop_ttl_ms?: number;
    merged?: boolean;
    message?: string;
    missing?: string[];
    more_input_marks?: number;
    namespace?: string;
    needs?: Need[];
    next?: number;
    offered?: boolean;
    offset?: number;
    oldest_rev?: number;
    open?: boolean;
    outcome?: string;
    outdated?: number;
    outdated_keys?: string[];
    overlap?: string[];
    path?: string;
    posted_version?: number;
    previous?: Previous[];
    proposed?: string;
    reason?: string;
    renewed?: boolean;
    replayed?: boolean;
    rests_on_invalidated?: string[];
    rests_on_more?: boolean;
    rests_on_unknown?: boolean;
    result_ref?: string;
    results?: Result[];
    retried?: Retried;
    retry_after_ms?: number;
    rev?: number;
    rule?: string;
    skipped?: number;
    text?: string;
    theirs?: string[];
    time_limit_in_ms?: number;
    traceparent?: string;
    tracestate?: string;
    ttl_ms?: number;
    unlisted?: number;
    value?: unknown;
    value_gone?: boolean;
    version?: number;
    warning?: string;
    withdrawn?: number;
    your_generation?: number;
    your_lease?: Ended;
    your_version?: number;
  };
  /** GET /v1/boards/{board}/keys */
  listKeys: {
    rev: number;
    keys: (KeyRow | KeyVersion)[];
    cursor?: string;
    next?: string;
    outcome?: string;
  };
  /** DELETE /v1/boards/{board}/keys/{key} */
  deleteKey: Result;
  /** GET /v1/boards/{board}/keys/{key} */
  getKey: {
    key: string;
    version: number;
    rev: number;
    bytes: number;
    author: string;
    time: string;
    t_ms: number;
    acting_for?: string;
    attachments?: Attachment[];
    cites?: string[];
    count?: number;
    deleted?: boolean;
    deleted_cause?: string;
    erased?: boolean;
    execution?: string;
    for_claim?: LeaseRef;
    generation?: number;
    input_gaps?: InputGaps;
    input_marks?: MarkedRef[];
    input_warnings?: string[];
    invalidated?: Invalidation;
    late?: boolean;
    lease?: Lease;
    loop?: string;
    mode?: string;
    more_input_marks?: number;
    outcome?: string;
    outdated?: boolean;
    rests_on_invalidated?: string[];
    rests_on_more?: boolean;
    rests_on_unknown?: boolean;
    source?: string;
    summary?: string;
    value?: unknown;
  };
  /** PUT /v1/boards/{board}/keys/{key} */
  setKey: Result;
  /** POST /v1/boards/{board}/lanes/forget */
  forgetLanes: Result;
  /** GET /v1/boards/{board}/locks */
  listLocks: {
    rev: number;
    locks: PathLock[];
    waiting: PathLock[];
    has_more?: boolean;
    next?: string;
  };
  /** POST /v1/boards/{board}/locks */
  lockPaths: Result & {
    generation: number;
    locks: PathLock[];
    loop: string;
    lock: string;
    warnings?: string[];
  };
  /** POST /v1/boards/{board}/locks/release */
  unlockPaths: Unlocked;
  /** POST /v1/boards/{board}/locks/{lock}/heartbeat */
  renewPathLock: Result & {
    locks: PathLock[];
  };
  /** POST /v1/boards/{board}/locks/{lock}/release */
  releasePathLock: Unlocked;
  /** GET /v1/boards/{board}/logs */
  getLogs: {
    rev: number;
    key: string;
    status: string;
    attempts: Attempt[];
    sums: Record<string, number>;
    generation: number;
    pieces: LogPiece[];
    next_stdout: number;
    next_stderr: number;
    more: boolean;
    logs_off: boolean;
  };
  /** POST /v1/boards/{board}/loops */
  openLoop: Result & {
    loop: string;
    loop_ttl_ms: number;
  };
  /** DELETE /v1/boards/{board}/loops/{id} */
  closeLoop: Result;
  /** GET /v1/boards/{board}/loops/{id} */
  getLoop: {
    rev: number;
    loop: string;
    principal: string;
    state: string;
    loop_ttl_ms: number;
    opened_at: string;
    claims: Claim[];
    ended_why?: string;
    label?: string;
    parent?: string;
  };
  /** PUT /v1/boards/{board}/loops/{id} */
  renewLoop: Result;
  /** GET /v1/boards/{board}/members */
  listMembers: {
    rev: number;
    members: Member[];
  };
  /** POST /v1/boards/{board}/members/end */
  endMember: Result;
  /** POST /v1/boards/{board}/members/start */
  startMember: Result;
  /** POST /v1/boards/{board}/memory */
  runMemoryCommand: Observation;
  /** POST /v1/boards/{board}/namespaces */
  addNamespace: {
    pattern: string;
    mode: string;
    added: boolean;
    removed?: string[];
  };
  /** GET /v1/boards/{board}/news */
  getNews: {
    rev: number;
    fresh: boolean;
    unread: number;
    senders: string[];
    lost: Ended[];
    sent_back: SentBack[];
    plan: PlanChange[];
    after_rev: number;
    after_message: number;
    invalidated?: InvalidatedSource[];
    more_invalidated?: number;
    more_plan?: number;
    more_sent_back?: number;
  };
  /** POST /v1/boards/{board}/notice */
  takeNotice: Result;
  /** GET /v1/boards/{board}/phase-audit */
  getPhaseAudit: {
    oldest: number;
    records: AuditRecord[];
    next?: number;
  };
  /** GET /v1/boards/{board}/phase-conflicts */
  listConflicts: {
    rev: number;
    conflicts: PhaseConflict[];
    forgotten_rev?: number;
    next?: string;
  };
  /** POST /v1/boards/{board}/phase-conflicts/{conflict}/settle */
  settleConflict: Result;
  /** GET /v1/boards/{board}/phase-export */
  exportPhases: {
    session_id: string;
    created_at: string;
    board: string;
    execution_id: string;
    rev: number;
    phases: Record<string, ExportedPhase>;
    conflicts: PhaseConflict[];
    audit_log: string;
    forgotten_rev?: number;
  };
  /** GET /v1/boards/{board}/phases */
  listPhases: {
    rev: number;
    phases: Phase[];
    next?: string;
  };
  /** POST /v1/boards/{board}/phases */
  definePhases: Result;
  /** GET /v1/boards/{board}/phases/{phase} */
  getPhase: {
    rev: number;
    id: string;
    status: string;
    version: number;
    expected_data: ExpectedKey[];
    inputs: PhaseInput[];
    time: string;
    data?: Record<string, unknown>;
    dependencies?: string[];
    execution?: string;
    lock_generation?: number;
    locked_by?: string;
    locked_until?: string;
    name?: string;
    outcome?: string;
    owner?: string;
    stale_inputs?: boolean;
    strict?: boolean;
  };
  /** POST /v1/boards/{board}/phases/{phase}/complete */
  completePhase: Result;
  /** GET /v1/boards/{board}/phases/{phase}/detect */
  detectConflict: {
    rev: number;
    phase: string;
    conflict: boolean;
    version_read: number;
    version_current: number;
    modified_by: string;
    theirs: string[];
    overlap: string[];
    mergeable: boolean;
    suggested: string;
    not_ready: boolean;
  };
  /** POST /v1/boards/{board}/phases/{phase}/lock */
  lockPhase: Result;
  /** POST /v1/boards/{board}/phases/{phase}/renew */
  renewPhase: Result;
  /** POST /v1/boards/{board}/phases/{phase}/reopen */
  reopenPhase: Result;
  /** POST /v1/boards/{board}/phases/{phase}/resolve */
  resolveConflict: Result;
  /** POST /v1/boards/{board}/phases/{phase}/unlock */
  unlockPhase: Result;
  /** POST /v1/boards/{board}/phases/{phase}/write */
  writePhase: Result;
  /** GET /v1/boards/{board}/prompt */
  getPrompt: {
    board: string;
    text: string;
  };
  /** POST /v1/boards/{board}/purge */
  purgeItems: {
    dry_run: boolean;
    purged: number;
    purged_results: number;
    purged_bytes: number;
    needed: number;
    replayed?: boolean;
  };
  /** GET /v1/boards/{board}/questions */
  listQuestions: Inbox;
  /** GET /v1/boards/{board}/queue */
  getQueue: {
    rev: number;
    counts: Counts;
    stuck: number;
    parked: Claim[];
    feeders?: Feeders;
    for_others?: number;
    open?: boolean;
    owed?: number;
    rules?: Rule[];
    stranded?: Stranded;
    sums?: Record<string, number>;
    withdrawn?: Withdrawn;
  };
  /** GET /v1/boards/{board}/queues */
  listQueueRules: {
    rev: number;
    rules: Rule[];
    versioned?: boolean;
  };
  /** POST /v1/boards/{board}/queues */
  setQueueRule: {
    outcome: string;
    changed: number;
    replayed?: boolean;
    rules?: Rule[];
  };
  /** GET /v1/boards/{board}/queues/groups */
  listQueueGroups: {
    rev: number;
    groups: Rule[];
    next?: string;
    total?: number;
  };
  /** GET /v1/boards/{board}/queues/groups/{group} */
  getQueueGroup: {
    rev: number;
    pattern: string;
    paused: boolean;
    open: boolean;
    running: number;
    author: string;
    budgets?: QueueBudget[];
    changed_at?: string;
    counts?: Counts;
    each?: EachLimits;
    each_of?: string;
    fair?: boolean;
    group?: string;
    has_budget?: boolean;
    holds_back?: string;
    max_running?: number;
    own?: string[];
    rate?: Rate;
    reason?: string;
    recent_grants?: number;
    shared_budgets?: SharedBudget[];
    version?: number;
    warning?: string;
  };
  /** GET /v1/boards/{board}/readers */
  listReaders: {
    rev: number;
    ref: string;
    readers: Reader[];
    dropped?: number;
    forgotten?: number;
  };
  /** POST /v1/boards/{board}/report-conflict/{key} */
  reportConflict: Result;
  /** GET /v1/boards/{board}/results */
  listResults: {
    rev: number;
    results: ItemResult[];
    all_done?: boolean;
    counts?: Counts;
    feeders?: Feeders;
    next?: string;
    note?: string;
    owed?: number;
    removed?: number;
    removed_at_most?: number;
    removed_incomplete?: boolean;
    unfinished?: UnfinishedItem[];
    withdrawn?: Withdrawn;
  };
  /** GET /v1/boards/{board}/results/{key} */
  getResult: {
    key: string;
    input: unknown;
    result: unknown;
    worker: string;
    attempts: number;
    done_at: string;
    work_ms: number;
    attachments?: Attachment[];
    incomplete?: boolean;
    input_attachments?: Attachment[];
    input_gaps?: InputGaps;
    input_gone?: boolean;
    input_mark?: MarkedRef;
    input_ref?: string;
    input_warnings?: string[];
    landing?: Landing;
    moot?: boolean;
    posted_pos?: number;
    repeated_step?: string;
    result_gone?: boolean;
    result_mark?: MarkedRef;
    result_ref?: string;
    result_warnings?: string[];
    result_withheld?: boolean;
    run_partial?: string;
    run_sums?: Record<string, number>;
    standing?: string;
    sums?: Record<string, number>;
    warnings?: string[];
  };
  /** GET /v1/boards/{board}/runs */
  listRuns: {
    rev: number;
    runs: Run[];
    next?: string;
  };
  /** GET /v1/boards/{board}/schema */
  getSchema: Settings;
  /** POST /v1/boards/{board}/scope/check */
  checkScope: {
    outcome: string;
  };
  /** GET /v1/boards/{board}/search */
  search: {
    rev: number;
    matches: Match[];
    next?: string;
    total?: number;
  };
  /** GET /v1/boards/{board}/select */
  selectValues: {
    rev: number;
    keys: Selected[];
    total: number;
  };
  /** GET /v1/boards/{board}/settings */
  getSettings: {
    max_value_bytes: number;
    max_board_bytes: number;
    history_versions: number;
    max_changes: number;
    max_notes: number;
    max_change_age_ms: number;
    max_tombstones: number;
    max_audit: number;
    conflict_names: number;
    lease_states: number;
    max_files: number;
    max_file_bytes: number;
    max_file_lines: number;
    max_files_bytes: number;
    file_writes: number;
    file_window_ms: number;
    max_file_wait_ms: number;
    any_file_rate: number;
    namespaces: Namespace[];
    settings_version: number;
    keep_logs?: boolean;
    max_attachment_bytes?: number;
    max_board_attachment_bytes?: number;
    max_item_attachment_bytes?: number;
    max_rounds?: number;
    members?: string[];
    without?: string[];
  };
  /** PUT /v1/boards/{board}/settings */
  replaceSettings: Result;
  /** GET /v1/boards/{board}/stats */
  getStats: Stats;
  /** GET /v1/boards/{board}/stats/room */
  getRoomUses: {
    board: string;
    rev: number;
    bytes: number;
    memory_bytes: number;
    room_uses: RoomUse[];
  };
  /** GET /v1/boards/{board}/steps/{key} */
  getSteps: {
    key: string;
    steps: JobStep[];
    next?: string;
  };
  /** POST /v1/boards/{board}/sync */
  sync: {
    outcome: string;
    rev: number;
    parts: SyncOutcome[];
    ask_again_ms?: number;
    max_attempts?: number;
    notices?: Notice[];
    pattern?: string;
    queue?: EndedQueue;
    renew?: Renew;
    stuck?: StuckAdvice;
    ttl_ms?: number;
    verdict?: string;
  };
  /** GET /v1/boards/{board}/tools */
  listTools: {
    tools: Tool[];
  };
  /** POST /v1/boards/{board}/tools/{name} */
  runTool: Observation;
  /** GET /v1/boards/{board}/trace */
  getTrace: {
    rev: number;
    record: TracedRecord;
    rows: TraceRow[];
    readers: Reader[];
    next?: number;
    truncated?: boolean;
  };
  /** GET /v1/boards/{board}/transcript */
  getConversation: {
    rev: number;
    messages: Message[];
    truncation: string;
    oldest_included: number;
    text?: string;
    token?: string;
  };
  /** POST /v1/boards/{board}/transcript */
  postMessage: Result;
  /** POST /v1/boards/{board}/transcript/accept */
  acceptMessages: Result;
  /** GET /v1/boards/{board}/transcript/archive */
  planArchive: {
    rev: number;
    messages: Message[];
    step?: ArchiveStep;
  };
  /** POST /v1/boards/{board}/transcript/archive */
  archiveMessages: Result & {
    messages: number;
    freed_bytes: number;
  };
  /** GET /v1/boards/{board}/transcript/bids */
  getBids: {
    rev: number;
    at: number;
    next: string;
    bids: Bid[];
    blind?: boolean;
    outcome?: string;
  };
  /** GET /v1/boards/{board}/transcript/citations/{sequence} */
  resolveCitation: {
    rev: number;
    meaning: string;
    archived?: boolean;
    by?: number;
    kind?: string;
    message?: Message;
  };
  /** GET /v1/boards/{board}/transcript/delta */
  getDelta: {
    rev: number;
    messages: Message[];
    token: string;
    more: boolean;
    text?: string;
  };
  /** GET /v1/boards/{board}/transcript/desks */
  listDesks: {
    rev: number;
    desks: string[];
    next?: string;
  };
  /** GET /v1/boards/{board}/transcript/digest */
  planDigest: {
    rev: number;
    due: boolean;
    from: number;
    through: number;
    rows: number;
    hash: string;
    text?: string;
  };
  /** POST /v1/boards/{board}/transcript/digest */
  postDigest: Result;
  /** GET /v1/boards/{board}/transcript/directory */
  getDirectory: {
    rev: number;
    at: number;
    correlation: number;
    rows: Expert[];
  };
  /** POST /v1/boards/{board}/transcript/present */
  notePresent: Result;
  /** GET /v1/boards/{board}/transcript/standings */
  getStandings: {
    rev: number;
    at: number;
    consensus: string;
    carried: string[];
    standings: Standing[];
    uncounted_through?: number;
  };
  /** DELETE /v1/boards/{board}/transcript/state */
  dropWatermark: Result;
  /** GET /v1/boards/{board}/transcript/state */
  getWatermarks: {
    rev: number;
    state: Watermarks;
  };
  /** PUT /v1/boards/{board}/transcript/state */
  importWatermarks: Result;
  /** GET /v1/boards/{board}/transcript/threads */
  listThreads: {
    rev: number;
    threads: Thread[];
    next?: number;
  };
  /** GET /v1/boards/{board}/tree */
  getTree: {
    rev: number;
    items: TreeItem[];
    limited?: boolean;
    next?: string;
    top?: string;
    top_removed?: boolean;
  };
  /** GET /v1/boards/{board}/trees */
  listTrees: {
    rev: number;
    items: TreeItem[];
    limited?: boolean;
    next?: string;
  };
  /** GET /v1/boards/{board}/triggers */
  listTriggers: {
    rev: number;
    triggers: Trigger[];
  };
  /** POST /v1/boards/{board}/triggers */
  addTrigger: TriggerChange;
  /** DELETE /v1/boards/{board}/triggers/{name} */
  removeTrigger: TriggerChange;
  /** POST /v1/boards/{board}/triggers/{name}/pause */
  pauseSchedule: TriggerChange;
  /** POST /v1/boards/{board}/triggers/{name}/resume */
  resumeSchedule: TriggerChange;
  /** POST /v1/boards/{board}/txn */
  runTxn: {
    results: TxnResult[];
    attempts?: number;
    author?: string;
    author_time?: string;
    cancelled?: boolean;
    code?: string;
    counts?: Counts;
    deleted_cause?: string;
    depth?: number;
    duplicate_of?: string;
    ended?: Ended[];
    expires_in_ms?: number;
    failed_guard?: number;
    failed_op?: number;
    field?: string;
    file?: FileAnswer;
    finish_only?: boolean;
    generation?: number;
    got?: number;
    has_attachments?: boolean;
    header_note?: string;
    hint?: string;
    holder?: string;
    holder_loop?: string;
    in_the_way?: string[];
    incarnation?: string;
    input_gaps?: InputGaps;
    input_marks?: MarkedRef[];
    input_warnings?: string[];
    invalidated?: Invalidation;
    key?: string;
    largest_board?: string;
    largest_board_bytes?: number;
    late?: boolean;
    limit?: number;
    locks?: PathLock[];
    loop?: string;
    loop_ttl_ms?: number;
    merged?: boolean;
    message?: string;
    missing?: string[];
    more_input_marks?: number;
    namespace?: string;
    needs?: Need[];
    next?: number;
    offered?: boolean;
    offset?: number;
    oldest_rev?: number;
    open?: boolean;
    outcome?: string;
    outdated?: boolean;
    overlap?: string[];
    path?: string;
    posted_version?: number;
    previous?: Previous[];
    proposed?: string;
    reason?: string;
    renewed?: boolean;
    replayed?: boolean;
    rests_on_invalidated?: string[];
    rests_on_more?: boolean;
    rests_on_unknown?: boolean;
    result_ref?: string;
    retried?: Retried;
    retry_after_ms?: number;
    rev?: number;
    rule?: string;
    text?: string;
    theirs?: string[];
    time_limit_in_ms?: number;
    traceparent?: string;
    tracestate?: string;
    ttl_ms?: number;
    value?: unknown;
    value_gone?: boolean;
    version?: number;
    warning?: string;
    your_generation?: number;
    your_lease?: Ended;
    your_version?: number;
  };
  /** POST /v1/boards/{board}/uploads */
  uploadAttachment: {
    outcome: string;
    attachment?: Upload;
    resume?: string;
    stored?: number;
    takes_executable?: boolean;
  };
  /** PUT /v1/boards/{board}/uploads */
  putAttachment: {
    outcome: string;
    attachment?: Upload;
    resume?: string;
    stored?: number;
    takes_executable?: boolean;
  };
  /** GET /v1/boards/{board}/view */
  getView: {
    rev: number;
    text: string;
    tokens: number;
    shown: string[];
    not_shown: number;
    missing_pins: number;
    unmatched?: string[];
  };
  /** GET /v1/boards/{board}/wait */
  waitForChange: EventPage;
  /** POST /v1/boards/{board}/wait */
  waitForNews: Result;
  /** GET /v1/boards/{board}/waits/{key} */
  getWaits: {
    key: string;
    waits: JobWait[];
    parents: string[];
    items: AwaitedItem[];
    next?: string;
  };
  /** GET /v1/boards/{board}/who */
  listAgents: {
    rev: number;
    agents: Agent[];
    total: number;
    retries_unlisted?: number;
    retry_waits?: RetryWait[];
  };
  /** GET /v1/boards/{board}/why/{key} */
  explainKey: {
    rev: number;
    key: string;
    rows: WhyRow[];
    landings?: Landing[];
    run_partial?: string;
    run_sums?: Record<string, number>;
    running?: Attempt;
    sums?: Record<string, number>;
  };
  /** GET /v1/boards/{board}/workers */
  listWorkers: {
    rev: number;
    from: string;
    time: string;
    total: number;
    workers: Worker[];
    retries_unlisted?: number;
    retry_waits?: RetryWait[];
    unserved?: Unserved[];
    unserved_unlisted?: number;
  };
  /** GET /v1/cluster */
  getCluster: {
    cluster_id: string;
    cluster_name: string;
    health: string;
    voters: number;
    can_lose: number;
    term: number;
    grace_ms: number;
    level: number;
    level_held_by: string[];
    nodes: Node[];
    boards: BoardRow[];
    leaderships: Leadership[];
    warnings: string[];
    recent_elections: number;
    admits_nodes?: boolean;
    attachment_grace_ms?: number;
    disk?: DiskBudget;
    leader?: Leader;
    memory?: MemoryBudget;
    no_majority?: boolean;
    notes?: string[];
    unapplied_entries?: number;
  };
  /** PUT /v1/cluster/disk-budget */
  setDiskBudget: Result;
  /** GET /v1/cluster/id */
  getClusterID: {
    cluster_id: string;
  };
  /** GET /v1/cluster/members */
  getClusterMembers: {
    cluster_id: string;
    version: string;
    applied: number;
    url: string;
    urls: string[];
  };
  /** PUT /v1/cluster/memory-budget */
  setMemoryBudget: Result;
  /** GET /v1/cluster/scrub */
  getScrub: Scrub;
  /** POST /v1/cluster/scrub */
  scrub: {
    scrub_point: number;
    older_backups?: OlderBackups[];
    pending?: PendingScrub[];
  };
  /** POST /v1/cluster/step-down */
  stepDown: {
    outcome: string;
  };
  /** POST /v1/invitations */
  createInvitation: {
    id: string;
    string: string;
    kind: string;
    principal: string;
    endpoints: string[];
    ttl_ms: number;
  };
  /** GET /v1/tokens */
  listTokens: {
    credentials: Credential[];
  };
  /** POST /v1/tokens */
  createToken: {
    id: string;
    principal: string;
    token: string;
  };
  /** DELETE /v1/tokens/{id} */
  revokeToken: {
    id: string;
    state: string;
  };
  /** GET /v1/whoami */
  whoAmI: {
    principal: string;
    roles: string[];
    acting_for?: string;
    boards?: string[];
    credential?: string;
    expires_in_ms?: number;
    keys?: string[];
  };
}
