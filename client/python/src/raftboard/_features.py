"""What an older cluster may lack, and how its refusal shows that.

Release 0.N.0 brought feature level N. A node of an earlier release refuses a route or a field as unknown. A node that
is new enough refuses with the code not_active while the cluster runs at a lower level, as during an upgrade. No other
module interprets these refusals: each asks this one, mostly through a row of the table below.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace

from ._errors import Error
from ._records import Object, decode, encode, given
from ._request import Request


def is_unknown_to_node(error: Error) -> bool:
    """Whether a node has refused a route or a field that it does not have."""
    unrouted = error.json.get("field") in ("path", "method")
    return error.code == "bad_request" and (unrouted or error.message.endswith('" is unknown'))


def _is_inactive(error: Error) -> bool:
    return error.code == "not_active"


def _is_unknown_or_inactive(error: Error) -> bool:
    return _is_inactive(error) or is_unknown_to_node(error)


def _names_field(field: str) -> Callable[[Error], bool]:
    """Make a test for the refusal of an unknown field in a transaction. Only the message has the field's name."""
    return lambda error: error.code == "bad_request" and field in error.message


@dataclass(frozen=True)
class Feature:
    level: int
    is_missing: Callable[[Error], bool] = _is_unknown_or_inactive  # Tells whether an error means that it is missing.
    called: str = ""  # How error messages refer to the feature. If this is empty, they give its level.

    @property
    def requirement(self) -> str:
        return self.called or f"feature level {self.level}"

    @property
    def upgrade_hint(self) -> str:
        return f"upgrade every node to 0.{self.level}.0 or later"

    @contextmanager
    def required(self) -> Iterator[None]:
        """Turn an older node's refusal of an unknown route or field, inside the block, into the code not_active.

        The caller thus gets the same error as from a cluster of new nodes that runs below the feature's level.
        """
        try:
            yield
        except Error as error:
            if not is_unknown_to_node(error):
                raise
            message = f"this call needs {self.requirement}, and the node is older: {error.message}"
            raise Error.make("not_active", message, self.upgrade_hint) from error

    @contextmanager
    def unless_missing(self) -> Iterator[None]:
        """Suppress the block's error if the cluster lacks the feature. The caller's fallback follows the block."""
        try:
            yield
        except Error as error:
            if not self.is_missing(error):
                raise


# A call that needs one of these fails on an older cluster. A new feature belongs here, and gets no fallback.
CLAIM_OPTIONS = Feature(3)  # Such as max_attempts and time_limit.
INBOXES = Feature(3)  # Also questions, news and `who`.
ITEM_OPTIONS = Feature(3)  # Such as after and assignee.
PATH_LOCKS = Feature(3)
POSTPONING = Feature(3)
QUEUE_RULES = Feature(3)
STEERING = Feature(3)  # Cancel, retry and edit.
ATTACHMENTS = Feature(4, _is_inactive)
LOGS = Feature(4)  # Also progress and counts. Jobs run without them, after a warning.
RANKED_SEARCH = Feature(4, called="ranked search")
REDOING_DEPENDENTS = Feature(4)
TRIGGERS = Feature(4)
IDENTICAL_POSTS = Feature(5)
STEPS = Feature(5)
ADDED_COUNTS = Feature(6)
ADDED_NAMESPACES = Feature(6, called="a node that adds namespaces over HTTP")
AWAITED_RESULTS = Feature(6, called="a node that waits for results")
CHILDREN = Feature(6, _is_inactive)
COST_ESTIMATES = Feature(6)  # The per_job of a budget.
NAMED_ITEMS = Feature(6, called="a node that names items")
RETRY_FOR = Feature(6)
SCHEDULES = Feature(6)
WAITS = Feature(6)

# The client can work without these features. Each comment says what happens on a cluster that lacks the feature.
PARKING = Feature(2, _is_inactive)  # A hopeless item fails like any other.
ATTEMPT_LIMITS = Feature(3, _is_inactive)  # The worker itself parks an item that fails on its last attempt.
BATCH_ENDINGS = Feature(3)  # Each lease is ended by a request of its own.
BATCHES = Feature(3, is_unknown_to_node)  # Items are claimed and renewed one by one.
ENDED_LEASES = Feature(3, is_unknown_to_node)  # Only a renewal finds that a lease has ended.
JOB_INBOXES = Feature(4, is_unknown_to_node)  # A job uses the inbox of its name.
FEEDERS = Feature(5, is_unknown_to_node)  # A wait for a queue ignores what triggers have yet to post to it.
IGNORE_CLAIM_LIMIT = Feature(5, _names_field("ignore_claim_limit"))  # The lease's limit is lifted before its release.
JOB_NEWS = Feature(5, is_unknown_to_node)  # All jobs under one name share a single read position in the news.
JOB_VIEWS = Feature(5)  # A job's view includes all that was written under its name.
RELEASE_DETAILS = Feature(5, is_unknown_to_node)  # A release has no reason, and delays the item instead of the worker.
REUSED_FILES = Feature(5, lambda error: error.json.get("field") == "ticket")  # `mutate` uploads a key's files again.
SEARCH_IN_MEMBER = Feature(5, _names_field("member"))  # The LangGraph store ranks whole entries.
SELECT = Feature(5, is_unknown_to_node)  # The LangGraph store downloads all items, and filters them itself.
WORKER_POLICY = Feature(5)  # A worker does not tell the board its options, and gets no ride-out.
DISK_LIMITS = Feature(6)  # An item whose files do not suit this disk is only delayed.
FAILURE_KINDS = Feature(6)  # A failure has no kind, and does not say that its output is kept.
FINISHES_WORK = Feature(6, is_unknown_to_node)  # A worker's policy goes without this member.
RISING_COUNTS = Feature(6, is_unknown_to_node)  # A report has only the totals of its counts.


def as_single_claim(batch: Request) -> Request:
    """Turn the claim of a batch into that of one item, for a node without BATCHES."""
    body = {name: value for name, value in decode(batch.body).items() if name not in ("count", "retries_alone")}
    return replace(batch, path="claims", body=encode(body))


def without_failure_kind(request: Request, refusal: Error) -> Request | None:
    """If a cluster without FAILURE_KINDS has refused a request to fail an item, return a plainer one to send."""
    if not (FAILURE_KINDS.is_missing(refusal) and request.path.endswith("/fail")):
        return None
    body = decode(request.body)
    if body.keys() & {"kind", "keeps_output"}:
        return replace(request, body=encode(given(**body | {"kind": None, "keeps_output": None})))
    return None


def has_item_options(board: Object) -> bool:
    """Whether the cluster has ITEM_OPTIONS. A board's description has budget_bytes from the same feature level on."""
    return "budget_bytes" in board.get("room", ())


def posting_position(result: Object) -> int:
    """Return the place of a result's item in the order of posting, which a node before 0.3.0 does not tell."""
    if "posted_pos" not in result:
        raise Error.make("not_active", "this node does not tell the order of posting", "upgrade the nodes")
    return int(result["posted_pos"])
