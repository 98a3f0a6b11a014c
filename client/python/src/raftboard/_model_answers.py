"""Rebuilds the response objects of OpenAI's and Anthropic's clients from stored JSON.

It also serves other clients from the same code generator. These clients do not validate what a server sends. When a
response goes back to the server as part of a conversation, they send only the fields that it came with.
"""

from typing import Any


def is_answer_class(kind: type) -> bool:
    # Such a response class is a Pydantic model whose model_construct is replaced by a method named `construct`.
    construct = getattr(kind, "model_construct", None)
    return getattr(construct, "__name__", "") == "construct" and hasattr(kind, "to_dict")


def has_shape_of(kind: Any, stored: Any, refusal: Any) -> bool:
    """Whether JSON that failed validation was still made from this class, and not from a similar one.

    It must have all required fields, and Pydantic's `refusal` must not be about the field named "type".
    """
    required = {name for name, field in kind.model_fields.items() if field.is_required()}
    if not (isinstance(stored, dict) and required <= stored.keys()):
        return False
    return not any(error["loc"] == ("type",) for error in refusal.errors())


def restore_as_received(value: Any, stored: Any) -> None:
    """Change the response objects inside a value back to the state in which they came from the server.

    The stored JSON has every field, even those that the server left out. It also has each field under its name, while
    the class expects the field's alias.
    """
    if isinstance(value, list) and isinstance(stored, list):
        for pair in zip(value, stored, strict=False):
            restore_as_received(*pair)
    if not isinstance(stored, dict):
        return
    is_answer = is_answer_class(type(value))
    for name, field in getattr(type(value), "model_fields", {}).items():
        if name not in stored:
            continue
        if is_answer and stored[name] is None and not field.is_required():
            value.model_fields_set.discard(name)
        elif is_answer and field.alias and name not in value.model_fields_set:
            setattr(value, name, stored[name])
        else:
            restore_as_received(vars(value).get(name), stored[name])
