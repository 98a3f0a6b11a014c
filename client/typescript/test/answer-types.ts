// Holds the public types of answers to the types that are generated from /openapi.json. Only the compiler runs these checks.
import type * as api from "raftboard";
import type * as http from "../dist/openapi.js";

/** Widens a union of strings such as "done" | "parked" to string, because the document lists no values. */
type Widened<T> = T extends string ? string : T;

/** The members of Ours that the server does not send, sends with another type, or may leave out although Ours requires them. */
type Misfits<Ours, Sent> = {
  [Name in keyof Ours]-?: Name extends keyof Sent ? (Sent[Name] extends Widened<Ours[Name]> ? never : Name) : Name;
}[keyof Ours];

/** If this fails to compile, the error names the member. */
type None<Names extends never> = Names;

/** The document cannot require these members, because it uses the same schema for answers that lack them. */
type With<Sent, Name extends keyof Sent> = Sent & Required<Pick<Sent, Name>>;

export type Checks = [
  None<Misfits<api.Written, With<http.Answers["setKey"], "key" | "version" | "rev">>>,
  None<Misfits<api.Marks, http.Mark>>,
  None<Misfits<api.Entry<unknown>, http.Answers["getKey"]>>,
  None<Misfits<api.Version<unknown>, http.KeyVersion>>,
  None<Misfits<Omit<api.BoardEvent<unknown>, "cursor">, With<http.FeedEvent, "key">>>, // The client adds the cursor.
  None<Misfits<api.Attachment, http.Attachment>>,
  None<Misfits<api.Hits, http.Answers["find"]>>,
  None<Misfits<api.Posted, http.Answers["postItems"]>>,
  None<Misfits<api.ItemResult<unknown, unknown>, http.ItemResult>>,
  None<Misfits<api.Counts, With<http.Counts, "cancelled">>>, // The client fills in what the node leaves out.
  None<Misfits<api.Sent, With<http.Answers["sendMessage"], "absent">>>,
  None<Misfits<api.Erased, http.Erased>>,
  None<Misfits<api.Scrub, http.Scrub>>,
  None<Misfits<api.WaitRow, http.AwaitedItem>>,
  None<Misfits<api.TriggerChange, http.TriggerChange>>,
  None<Misfits<api.Trigger, http.Trigger>>,
];
