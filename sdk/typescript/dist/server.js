var __defProp = Object.defineProperty;
var __export = (target, all) => {
  for (var name in all)
    __defProp(target, name, { get: all[name], enumerable: true });
};

// src/bytes.ts
function toBase64(bytes) {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
}
function fromBase64(text) {
  return Uint8Array.from(atob(text), (c) => c.charCodeAt(0));
}

// src/utf8.ts
var encoder;
function encodeUtf8(text) {
  encoder ??= new TextEncoder();
  return encoder.encode(text);
}

// src/certificate.ts
var keyBytes = 32;
function certifiedBytes(app, user, key) {
  return Uint8Array.of(...encodeUtf8(`starling-e2ee-device-1\0${app}\0${user}\0`), ...key);
}
function parseKey(name, text) {
  if (typeof text !== "string" || !/^[A-Za-z0-9+/]{43}=$/.test(text.trim())) throw new TypeError(`invalid ${name}: must be ${keyBytes} bytes in base64`);
  return fromBase64(text.trim());
}

// src/server/certificates.ts
var pkcs8Prefix = "MC4CAQAwBQYDK2VwBCIEIA==";
async function generateCertificationKey() {
  const pair = await crypto.subtle.generateKey("Ed25519", true, ["sign", "verify"]);
  const { d = "", x = "" } = await crypto.subtle.exportKey("jwk", pair.privateKey);
  const standard = (base64url2) => `${base64url2.replaceAll("-", "+").replaceAll("_", "/")}=`;
  return { privateKey: standard(d), publicKey: standard(x) };
}
async function certifyDevice(privateKey, { app, user, key }) {
  for (const [name, value] of Object.entries({ app, user })) {
    if (typeof value !== "string" || !value || value.includes("\0")) throw new TypeError(`invalid ${name} ${JSON.stringify(value)}: must be a string that is not empty and has no NUL`);
  }
  const pkcs8 = Uint8Array.of(...fromBase64(pkcs8Prefix), ...parseKey("privateKey", privateKey));
  const signer = await crypto.subtle.importKey("pkcs8", pkcs8, "Ed25519", false, ["sign"]);
  return toBase64(new Uint8Array(await crypto.subtle.sign("Ed25519", signer, certifiedBytes(app, user, parseKey("key", key)))));
}

// src/server/gen/api.ts
var Services = class {
};

// src/server/gen/schema.ts
var enums = {
  Access: ["ACCESS_", ["unspecified", "open", "members", "group", "direct", "channel", "live"]],
  Role: ["ROLE_", ["unspecified", "banned", "outsider", "invited", "member", "moderator", "admin", "owner"]],
  Kind: ["KIND_", ["unspecified", "message", "action", "join", "leave", "create", "edit", "recall", "react", "pin", "invite", "kick", "ban", "mute", "appoint", "set", "describe", "follow_thread", "commit"]],
  StreamState: ["STREAM_STATE_", ["unspecified", "open", "done", "cancelled", "failed", "too_long"]],
  HookKind: ["HOOK_KIND_", ["unspecified", "webhook", "before_send", "filter"]],
  Severity: ["SEVERITY_", ["unspecified", "info", "warning", "critical"]]
};
var messages = {
  Ack: { "seq": ["number"], "messageId": ["string"], "time": ["Date", "optional"], "queued": ["boolean"] },
  Error: { "code": ["string"], "message": ["string"], "retryable": ["boolean"], "retryAfterMs": ["number"], "limit": ["number"], "offlineSite": ["string"] },
  CreateRoomRequest: { "room": ["string"], "access": ["Access"], "actAs": ["string"], "clientMsgId": ["string"], "time": ["Date", "optional"], "members": ["string", "list"], "settings": ["string", "map"], "encrypted": ["boolean"] },
  GetRoomRequest: { "room": ["string"] },
  Room: { "room": ["string"], "access": ["Access"], "seq": ["number"], "messages": ["number"], "members": ["number"], "settings": ["string", "map"], "pinned": ["number", "list"], "hidesHistory": ["boolean"], "encrypted": ["boolean"] },
  ListRoomsRequest: { "pageToken": ["string"], "query": ["string"] },
  ListRoomsResponse: { "rooms": ["Room", "list"], "nextPageToken": ["string"], "incomplete": ["boolean"] },
  SetSettingRequest: { "room": ["string"], "name": ["string"], "value": ["string"], "actAs": ["string"], "clientMsgId": ["string"] },
  DeleteRoomRequest: { "room": ["string"], "actAs": ["string"], "clientMsgId": ["string"] },
  ListMembersRequest: { "room": ["string"], "pageToken": ["string"] },
  ListMembersResponse: { "members": ["Member", "list"], "nextPageToken": ["string"] },
  Member: { "user": ["string"], "role": ["Role"], "mutedUntil": ["Date", "optional"], "metadata": ["JsonObject", "optional"], "floorSeq": ["number"] },
  AddMemberRequest: { "room": ["string"], "user": ["string"], "clientMsgId": ["string"], "historyVisibility": ["string"] },
  AddMembersRequest: { "room": ["string"], "users": ["string", "list"], "clientMsgId": ["string"], "historyVisibility": ["string"] },
  AddMembersResponse: { "results": ["MemberResult", "list"] },
  MemberResult: { "user": ["string"], "ack": ["Ack", "optional"], "error": ["Error", "optional"] },
  InviteMemberRequest: { "room": ["string"], "user": ["string"], "actAs": ["string"], "clientMsgId": ["string"] },
  RemoveMemberRequest: { "room": ["string"], "user": ["string"], "actAs": ["string"], "clientMsgId": ["string"] },
  SetRoleRequest: { "room": ["string"], "user": ["string"], "role": ["Role"], "actAs": ["string"], "clientMsgId": ["string"] },
  MuteMemberRequest: { "room": ["string"], "user": ["string"], "until": ["Date", "optional"], "actAs": ["string"], "clientMsgId": ["string"] },
  BanMemberRequest: { "room": ["string"], "user": ["string"], "undo": ["boolean"], "actAs": ["string"], "clientMsgId": ["string"] },
  ListReadersRequest: { "room": ["string"] },
  ListReadersResponse: { "readers": ["Reader", "list"] },
  Reader: { "user": ["string"], "readSeq": ["number"], "deliveredSeq": ["number"], "floorSeq": ["number"] },
  Mentions: { "users": ["string", "list"], "everyone": ["Role"], "here": ["boolean"] },
  SendMessageRequest: { "room": ["string"], "actAs": ["string"], "content": ["string"], "type": ["string"], "replyTo": ["number"], "thread": ["number"], "mentions": ["Mentions", "optional"], "silent": ["boolean"], "ttlS": ["number"], "clientMsgId": ["string"], "kind": ["Kind"], "trace": ["string"], "metadata": ["JsonObject", "optional"], "attachments": ["Attachment", "list"], "forward": ["Forward", "optional"], "alsoInRoom": ["boolean"] },
  Attachment: { "fileId": ["string"], "name": ["string"], "size": ["number"], "mime": ["string"], "w": ["number"], "h": ["number"] },
  Forward: { "room": ["string"], "seq": ["number"], "user": ["string"], "time": ["Date", "optional"] },
  BroadcastMessageRequest: { "rooms": ["string", "list"], "message": ["SendMessageRequest", "optional"] },
  BroadcastMessageResponse: { "results": ["BroadcastResult", "list"] },
  BroadcastResult: { "room": ["string"], "ack": ["Ack", "optional"], "error": ["Error", "optional"] },
  ImportMessagesRequest: { "room": ["string"], "messages": ["Message", "list"] },
  ImportMessagesResponse: { "results": ["ImportResult", "list"] },
  ImportResult: { "ack": ["Ack", "optional"], "error": ["Error", "optional"] },
  ListMessagesRequest: { "room": ["string"], "thread": ["number"], "pageSize": ["number"], "pageToken": ["string"], "nearest": ["boolean"], "aroundSeq": ["number"], "aroundTime": ["Date", "optional"], "actAs": ["string"] },
  ListMessagesResponse: { "messages": ["Message", "list"], "olderPageToken": ["string"], "newerPageToken": ["string"], "stale": ["boolean"] },
  Message: { "room": ["string"], "seq": ["number"], "messageId": ["string"], "time": ["Date", "optional"], "user": ["string"], "kind": ["Kind"], "type": ["string"], "content": ["string"], "clientMsgId": ["string"], "replyTo": ["number"], "thread": ["number"], "mentions": ["Mentions", "optional"], "silent": ["boolean"], "ttlS": ["number"], "subject": ["string"], "role": ["Role"], "edited": ["Date", "optional"], "pinned": ["boolean"], "gone": ["boolean"], "reactions": ["Reaction", "list"], "replies": ["number"], "targetSeq": ["number"], "setting": ["string"], "until": ["Date", "optional"], "undo": ["boolean"], "uptoSeq": ["number"], "reaction": ["string"], "stream": ["StreamInfo", "optional"], "metadata": ["JsonObject", "optional"], "attachments": ["Attachment", "list"], "forward": ["Forward", "optional"], "rootUnavailable": ["boolean"], "alsoInRoom": ["boolean"], "users": ["string", "list"] },
  StreamInfo: { "state": ["StreamState"], "attempt": ["number"], "reasoning": ["string"], "data": ["string"], "inputTokens": ["number"], "outputTokens": ["number"] },
  OpenStreamRequest: { "room": ["string"], "actAs": ["string"], "type": ["string"], "replyTo": ["number"], "thread": ["number"], "mentions": ["Mentions", "optional"], "silent": ["boolean"], "ttlS": ["number"], "clientMsgId": ["string"], "subject": ["string"], "restart": ["boolean"], "metadata": ["JsonObject", "optional"], "alsoInRoom": ["boolean"] },
  OpenStreamResponse: { "seq": ["number"], "messageId": ["string"], "time": ["Date", "optional"], "attempt": ["number"], "state": ["StreamState"] },
  AppendStreamRequest: { "room": ["string"], "seq": ["number"], "actAs": ["string"], "attempt": ["number"], "text": ["string"], "offset": ["number", "optional"], "reasoning": ["string"], "reasoningOffset": ["number", "optional"] },
  AppendStreamResponse: { "offset": ["number"], "reasoningOffset": ["number"], "state": ["StreamState"] },
  EndStreamRequest: { "room": ["string"], "seq": ["number"], "actAs": ["string"], "attempt": ["number"], "content": ["string"], "state": ["StreamState"], "reasoning": ["string"], "data": ["string"], "inputTokens": ["number"], "outputTokens": ["number"], "clientMsgId": ["string"] },
  CancelStreamRequest: { "room": ["string"], "seq": ["number"], "actAs": ["string"] },
  CancelStreamResponse: { "state": ["StreamState"] },
  ReadStreamRequest: { "room": ["string"], "seq": ["number"], "attempt": ["number"], "offset": ["number"], "reasoningOffset": ["number"] },
  ReadStreamResponse: { "attempt": ["number"], "text": ["string"], "offset": ["number"], "reasoning": ["string"], "reasoningOffset": ["number"], "message": ["Message", "optional"] },
  Reaction: { "reaction": ["string"], "count": ["number"] },
  GetMessageRequest: { "room": ["string"], "seq": ["number"] },
  ListVersionsRequest: { "room": ["string"], "seq": ["number"] },
  ListVersionsResponse: { "versions": ["Message", "list"] },
  ListReactionsRequest: { "room": ["string"], "seq": ["number"], "pageToken": ["string"] },
  ListReactionsResponse: { "reactions": ["UserReaction", "list"], "nextPageToken": ["string"] },
  UserReaction: { "user": ["string"], "reaction": ["string"] },
  EditMessageRequest: { "room": ["string"], "seq": ["number"], "content": ["string"], "mentions": ["Mentions", "optional"], "actAs": ["string"], "clientMsgId": ["string"], "metadata": ["JsonObject", "optional"] },
  RecallMessageRequest: { "room": ["string"], "seq": ["number"], "uptoSeq": ["number"], "actAs": ["string"], "clientMsgId": ["string"] },
  ReactToMessageRequest: { "room": ["string"], "seq": ["number"], "reaction": ["string"], "undo": ["boolean"], "actAs": ["string"], "clientMsgId": ["string"] },
  PinMessageRequest: { "room": ["string"], "seq": ["number"], "undo": ["boolean"], "actAs": ["string"], "clientMsgId": ["string"] },
  ScheduleMessageRequest: { "message": ["SendMessageRequest", "optional"], "time": ["Date", "optional"] },
  ListScheduledMessagesRequest: { "user": ["string"], "pageToken": ["string"] },
  ListScheduledMessagesResponse: { "messages": ["ScheduledMessage", "list"], "nextPageToken": ["string"] },
  ScheduledMessage: { "seq": ["number"], "time": ["Date", "optional"], "message": ["SendMessageRequest", "optional"], "refusal": ["string"], "scheduledSeq": ["number"] },
  CancelScheduledMessageRequest: { "user": ["string"], "seq": ["number"], "clientMsgId": ["string"] },
  BeginUploadRequest: { "room": ["string"], "name": ["string"], "size": ["number"], "sha256": ["string"], "mime": ["string"] },
  Upload: { "fileId": ["string"], "url": ["string"], "until": ["Date", "optional"] },
  GetFileRequest: { "room": ["string"], "fileId": ["string"] },
  File: { "fileId": ["string"], "name": ["string"], "size": ["number"], "mime": ["string"], "width": ["number"], "height": ["number"], "url": ["string"], "thumbnail": ["string"], "until": ["Date", "optional"] },
  ReportMessageRequest: { "room": ["string"], "seq": ["number"], "reason": ["string"], "note": ["string"], "actAs": ["string"], "text": ["string"] },
  Report: { "reportId": ["number"], "time": ["Date", "optional"], "user": ["string"], "reason": ["string"], "note": ["string"], "message": ["Message", "optional"], "outcome": ["string"], "closedBy": ["string"], "unverifiedText": ["string"] },
  ListReportsRequest: { "pageToken": ["string"], "closed": ["boolean"] },
  ListReportsResponse: { "reports": ["Report", "list"], "nextPageToken": ["string"] },
  CloseReportRequest: { "reportId": ["number"], "outcome": ["string"], "actAs": ["string"] },
  ListConversationsRequest: { "user": ["string"], "pageToken": ["string"], "pinned": ["boolean"] },
  ListConversationsResponse: { "conversations": ["Conversation", "list"], "nextPageToken": ["string"], "unread": ["number"], "unreadReplies": ["number"], "stale": ["boolean"] },
  Conversation: { "room": ["string"], "role": ["Role"], "unread": ["number"], "mentions": ["number"], "readSeq": ["number"], "last": ["Message", "optional"], "pinned": ["boolean"], "archived": ["boolean"], "mutedUntil": ["Date", "optional"], "markedUnread": ["boolean"], "access": ["Access"], "title": ["string"], "picture": ["string"], "preview": ["string"], "notify": ["string"], "unreadReplies": ["number"], "unreadThreads": ["number"], "stale": ["boolean"], "groupCall": ["number"] },
  UpdateConversationRequest: { "user": ["string"], "room": ["string"], "readSeq": ["number"], "deliveredSeq": ["number"], "markedUnread": ["boolean", "optional"], "pinned": ["boolean", "optional"], "archived": ["boolean", "optional"], "mutedUntil": ["Date", "optional"], "clientMsgId": ["string"], "hideSeq": ["number"], "hideUptoSeq": ["number"], "readAll": ["boolean"], "notify": ["string", "optional"] },
  GetPresenceRequest: { "user": ["string"] },
  Presence: { "connections": ["number"], "lastSeen": ["Date", "optional"], "hidden": ["boolean"], "roomsOnly": ["boolean"] },
  HidePresenceRequest: { "user": ["string"], "undo": ["boolean"], "clientMsgId": ["string"], "roomsOnly": ["boolean"] },
  DisconnectUserRequest: { "user": ["string"] },
  DisconnectUserResponse: { "sessions": ["number"], "done": ["boolean"] },
  EraseUserRequest: { "user": ["string"] },
  EraseUserResponse: { "done": ["boolean"], "heldRooms": ["string", "list"], "deletedRooms": ["string", "list"], "continues": ["boolean"] },
  ExportUserRequest: { "user": ["string"], "pageToken": ["string"] },
  ExportUserResponse: { "messages": ["Message", "list"], "nextPageToken": ["string"] },
  Hook: { "name": ["string"], "kind": ["HookKind"], "url": ["string"], "events": ["string", "list"], "batch": ["number"], "withinMs": ["number"], "closed": ["boolean"], "words": ["string", "list"], "domains": ["string", "list"], "mask": ["boolean"], "secret": ["string"], "waitingRooms": ["number"], "failure": ["string"], "failOpen": ["boolean"], "failOpenAtSites": ["boolean"] },
  Bot: { "name": ["string"], "url": ["string"], "model": ["string"], "system": ["string"], "key": ["string"], "hasKey": ["boolean"], "knowledge": ["string", "list"], "presets": ["BotPreset", "map"], "fallback": ["BotFallback", "optional"], "contextTokens": ["number"], "maxOutputTokens": ["number"], "temperature": ["number", "optional"], "firstTokenTimeoutMs": ["number"], "silenceTimeoutMs": ["number"], "maxHops": ["number"], "askerContextOnly": ["boolean"], "regions": ["string", "list"], "tools": ["BotTool", "list"], "warnings": ["string", "list"], "autoContext": ["boolean"], "requestFields": ["string"], "requestHeaders": ["string", "map"], "budget": ["BotBudget", "optional"] },
  BotPreset: { "model": ["string"], "system": ["string"], "temperature": ["number", "optional"] },
  BotFallback: { "url": ["string"], "model": ["string"], "key": ["string"], "hasKey": ["boolean"], "requestFields": ["string"], "requestHeaders": ["string", "map"] },
  BotTool: { "name": ["string"], "description": ["string"], "url": ["string"], "type": ["string"], "parameters": ["string"], "secret": ["string"], "hasSecret": ["boolean"], "readOnly": ["boolean"], "idempotent": ["boolean"], "allow": ["string", "list"] },
  ListBotsRequest: { "app": ["string"], "pageToken": ["string"] },
  ListBotsResponse: { "bots": ["Bot", "list"], "nextPageToken": ["string"] },
  GetBotRequest: { "app": ["string"], "name": ["string"], "withBudget": ["boolean"] },
  SetBotRequest: { "app": ["string"], "bot": ["Bot", "optional"], "clearKeys": ["boolean"], "takeOver": ["boolean"] },
  DeleteBotRequest: { "app": ["string"], "name": ["string"] },
  TestBotRequest: { "app": ["string"], "name": ["string"], "prompt": ["string"], "fallback": ["boolean"], "testId": ["string"] },
  TestBotResponse: { "testId": ["string"], "node": ["string"], "model": ["string"], "answer": ["string"], "firstTokenMs": ["number"], "tookMs": ["number"], "inputTokens": ["number"], "outputTokens": ["number"], "estimated": ["boolean"], "failure": ["string"], "checks": ["BotCheck", "list"] },
  BotCheck: { "name": ["string"], "status": ["string"], "detail": ["string"] },
  BotBudget: { "window": ["number"], "tools": ["number"], "toolCount": ["number"], "output": ["number"], "context": ["number"], "system": ["number"], "passages": ["number"], "conversation": ["number"], "warnings": ["string", "list"] },
  Document: { "source": ["string"], "text": ["string"], "bytes": ["number"], "passages": ["number"], "sha256": ["string"], "time": ["Date", "optional"] },
  AddDocumentsRequest: { "app": ["string"], "knowledgeBase": ["string"], "documents": ["Document", "list"] },
  AddDocumentsResponse: { "added": ["number"], "replaced": ["number"], "unchanged": ["number"] },
  ListDocumentsRequest: { "app": ["string"], "knowledgeBase": ["string"], "pageToken": ["string"] },
  ListDocumentsResponse: { "documents": ["Document", "list"], "nextPageToken": ["string"] },
  RemoveDocumentsRequest: { "app": ["string"], "knowledgeBase": ["string"], "sources": ["string", "list"] },
  RemoveDocumentsResponse: { "removed": ["number"], "missing": ["string", "list"] },
  KnowledgeBase: { "name": ["string"], "documents": ["number"], "bytes": ["number"] },
  ListKnowledgeBasesRequest: { "app": ["string"] },
  ListKnowledgeBasesResponse: { "knowledgeBases": ["KnowledgeBase", "list"] },
  DeleteKnowledgeBaseRequest: { "app": ["string"], "knowledgeBase": ["string"] },
  SearchKnowledgeRequest: { "app": ["string"], "knowledgeBase": ["string"], "query": ["string"], "limit": ["number"] },
  KnowledgeHit: { "source": ["string"], "score": ["number"], "text": ["string"] },
  SearchKnowledgeResponse: { "hits": ["KnowledgeHit", "list"], "warning": ["string"] },
  EmbeddingModel: { "url": ["string"], "model": ["string"], "hasKey": ["boolean"], "dimensions": ["number"], "embeddedPassages": ["number"], "pendingPassages": ["number"], "failure": ["string"], "queryPrefix": ["string"], "passagePrefix": ["string"] },
  GetEmbeddingModelRequest: { "app": ["string"] },
  SetEmbeddingModelRequest: { "app": ["string"], "url": ["string"], "model": ["string"], "key": ["string"], "queryPrefix": ["string"], "passagePrefix": ["string"] },
  ListHooksRequest: { "app": ["string"] },
  ListHooksResponse: { "hooks": ["Hook", "list"] },
  SetHookRequest: { "app": ["string"], "hook": ["Hook", "optional"] },
  DeleteHookRequest: { "app": ["string"], "name": ["string"] },
  RotateHookSecretRequest: { "app": ["string"], "name": ["string"], "end": ["boolean"], "secret": ["string"] },
  TestHookRequest: { "app": ["string"], "name": ["string"] },
  TestHookResponse: { "node": ["string"], "tookMs": ["number"], "failure": ["string"] },
  ReplayHookRequest: { "app": ["string"], "name": ["string"], "room": ["string"], "fromSeq": ["number"], "fromTime": ["Date", "optional"], "pageToken": ["string"] },
  ReplayHookResponse: { "rooms": ["number"], "nextPageToken": ["string"] },
  CreateAppRequest: { "app": ["string"], "homes": ["string", "list"], "open": ["boolean"], "clientMsgId": ["string"] },
  CreateAppResponse: { "app": ["App", "optional"], "keyId": ["string"], "secret": ["string"], "notes": ["string", "list"] },
  App: { "app": ["string"], "homes": ["string", "list"], "open": ["boolean"], "keyIds": ["string", "list"], "settings": ["AppSettings", "optional"], "quota": ["Quota", "optional"] },
  AppSettings: { "editS": ["number", "optional"], "recallS": ["number", "optional"], "keepS": ["number", "optional"], "keepMessages": ["number", "optional"], "guests": ["boolean", "optional"], "devices": ["string", "optional"], "sealed": ["boolean", "optional"], "origins": ["string", "optional"], "reservedRooms": ["string", "optional"], "chatPage": ["boolean", "optional"], "streamUnchecked": ["boolean", "optional"], "userSearch": ["string", "optional"], "lockProfiles": ["boolean", "optional"], "ignoreProfileClaims": ["boolean", "optional"], "linkPreviews": ["boolean", "optional"], "calls": ["boolean", "optional"], "turnUrls": ["string", "optional"], "locality": ["boolean", "optional"], "defaultRooms": ["string", "optional"], "userInvites": ["boolean", "optional"], "e2ee": ["boolean", "optional"], "guestSearch": ["string", "optional"], "noEarlyDelivery": ["boolean", "optional"] },
  Quota: { "connections": ["number"], "sends": ["number"], "egress": ["number"], "stored": ["number"], "files": ["number"], "fileSize": ["number"], "tokens": ["number"], "functionCalls": ["number"], "functionSteps": ["number"], "functionMemory": ["number"], "userStreams": ["number"], "userUploadBytes": ["number"], "userTokens": ["number"], "userFunctionSeconds": ["number"], "userSearches": ["number"], "userInvitations": ["number"], "callBytes": ["number"], "userCallBytes": ["number"], "userStoragePercent": ["number"], "guestConnectionsPercent": ["number"] },
  GetAppRequest: { "app": ["string"] },
  UpdateAppRequest: { "app": ["string"], "settings": ["AppSettings", "optional"], "quota": ["Quota", "optional"], "turnSecret": ["string", "optional"] },
  GetUsageRequest: { "app": ["string"], "since": ["Date", "optional"], "until": ["Date", "optional"] },
  Usage: { "messages": ["number"], "deliveries": ["number"], "bytesOut": ["number"], "peakConnections": ["number"], "connectionS": ["number"], "apiCalls": ["number"], "hookCalls": ["number"], "storedEvents": ["number"], "storedBytes": ["number"], "fileBytes": ["number"], "inputTokens": ["number"], "outputTokens": ["number"], "functionCalls": ["number"], "functionSteps": ["number"], "functionMibMs": ["number"], "callBytes": ["number"], "unreachableNodes": ["number"], "otherEvents": ["number"], "storedUnknown": ["boolean"], "filesUnknown": ["boolean"] },
  ListAppsRequest: { "pageToken": ["string"] },
  ListAppsResponse: { "apps": ["App", "list"], "nextPageToken": ["string"] },
  Key: { "keyId": ["string"], "scopes": ["string", "list"], "secret": ["string"] },
  CreateKeyRequest: { "app": ["string"], "keyId": ["string"], "scopes": ["string", "list"] },
  ListKeysRequest: { "app": ["string"] },
  ListKeysResponse: { "keys": ["Key", "list"] },
  DeleteKeyRequest: { "app": ["string"], "keyId": ["string"], "leaked": ["boolean"] },
  DeleteAppRequest: { "app": ["string"] },
  DeleteAppResponse: { "deletion": ["AppDeletion", "optional"] },
  AppDeletion: { "app": ["string"], "id": ["string"], "nameFree": ["boolean"], "purged": ["boolean"], "remains": ["AppRemains", "list"] },
  AppRemains: { "what": ["string"], "node": ["string"], "group": ["number"] },
  CreateAppTokenRequest: { "app": ["string"] },
  AppToken: { "token": ["string"], "expires": ["Date", "optional"] },
  Rule: { "pattern": ["string"], "homes": ["string", "list"], "survive": ["string"], "allow": ["string", "list"], "forbid": ["string", "list"], "transit": ["boolean"] },
  ListRulesRequest: { "app": ["string"] },
  ListRulesResponse: { "rules": ["Rule", "list"] },
  SetRuleRequest: { "app": ["string"], "rule": ["Rule", "optional"], "first": ["boolean"], "fewerCopies": ["boolean"], "exception": ["boolean"] },
  DeleteRuleRequest: { "app": ["string"], "pattern": ["string"], "fewerCopies": ["boolean"] },
  GetMeshRequest: {},
  Mesh: { "nodes": ["Node", "list"], "groups": ["Group", "list"], "links": ["Link", "list"], "cut": ["boolean"] },
  Node: { "node": ["string"], "region": ["string"], "place": ["Place", "optional"], "state": ["string"], "version": ["string"], "load": ["Load", "optional"] },
  Place: { "city": ["string"], "lat": ["number"], "lon": ["number"] },
  Load: { "started": ["Date", "optional"], "sessions": ["number"], "sends": ["number"], "deliveries": ["number"], "localSends": ["number"], "remoteSends": ["number"] },
  Group: { "group": ["number"], "region": ["string"], "leader": ["string"], "rooms": ["number"], "replicas": ["string", "list"], "missing": ["string", "list"], "quorumRttMs": ["number", "optional"] },
  Link: { "from": ["string"], "to": ["string"], "path": ["string"], "rttMs": ["number"], "sentBytes": ["number"] },
  ListTracesRequest: { "room": ["string"], "messageSeq": ["number"] },
  ListTracesResponse: { "messages": ["TracedMessage", "list"] },
  TracedMessage: { "trace": ["string"], "app": ["string"], "room": ["string"], "seq": ["number"], "user": ["string"], "clientMsgId": ["string"], "node": ["string"], "time": ["Date", "optional"] },
  GetTraceRequest: { "trace": ["string"] },
  GetTraceResponse: { "hops": ["Hop", "list"] },
  Hop: { "node": ["string"], "region": ["string"], "what": ["string"], "clientMsgId": ["string"], "seq": ["number"], "from": ["string"], "to": ["string"], "user": ["string"], "arrivedUs": ["number"], "leftUs": ["number"], "queuedUs": ["number"], "via": ["string"] },
  ListJoinTokensRequest: {},
  ListJoinTokensResponse: { "tokens": ["JoinToken", "list"] },
  CreateJoinTokenRequest: { "region": ["string"], "lifeS": ["number"], "many": ["boolean"], "signer": ["boolean"] },
  JoinToken: { "id": ["string"], "region": ["string"], "many": ["boolean"], "signer": ["boolean"], "expires": ["Date", "optional"], "node": ["string"], "token": ["string"] },
  DeleteJoinTokenRequest: { "id": ["string"] },
  BlockUserRequest: { "user": ["string"], "other": ["string"] },
  BlockUserResponse: { "changed": ["boolean"] },
  UnblockUserRequest: { "user": ["string"], "other": ["string"] },
  UnblockUserResponse: { "changed": ["boolean"] },
  ListBlocksRequest: { "user": ["string"], "pageToken": ["string"] },
  BlockedUser: { "user": ["string"], "since": ["Date", "optional"] },
  ListBlocksResponse: { "blocks": ["BlockedUser", "list"], "nextPageToken": ["string"] },
  ListNodesRequest: {},
  ListNodesResponse: { "nodes": ["ClusterNode", "list"] },
  ClusterNode: { "node": ["string"], "region": ["string"], "zone": ["string"], "address": ["string"], "state": ["string"], "version": ["string"], "rttMs": ["number"], "path": ["string"], "outbound": ["boolean"] },
  GetNodeRequest: { "node": ["string"] },
  NodeDetails: { "node": ["ClusterNode", "optional"], "signer": ["boolean"], "revoked": ["boolean"], "voterIn": ["number", "list"], "learnerIn": ["number", "list"], "stranded": ["number", "list"], "certificateExpires": ["Date", "optional"], "drain": ["DrainProgress", "optional"], "suspectIn": ["number", "list"] },
  DrainNodeRequest: { "node": ["string"], "force": ["boolean"], "windowS": ["number"] },
  DecommissionNodeRequest: { "node": ["string"], "force": ["boolean"] },
  CancelDecommissionRequest: { "node": ["string"] },
  GetDrainProgressRequest: { "node": ["string"] },
  DrainProgress: { "node": ["string"], "stage": ["string"], "decommissioning": ["boolean"], "leaderships": ["number"], "clients": ["number"], "replicas": ["number", "list"], "pendingSends": ["number"] },
  RevokeNodeRequest: { "node": ["string"], "force": ["boolean"] },
  ListNodeChecksRequest: {},
  ListNodeChecksResponse: { "checks": ["NodeCheck", "list"] },
  NodeCheck: { "node": ["string"], "answered": ["boolean"], "unsupported": ["boolean"], "problems": ["string", "list"], "warnings": ["string", "list"] },
  ListRoundTripsRequest: { "from": ["string"], "to": ["string"] },
  ListRoundTripsResponse: { "roundTrips": ["RoundTrip", "list"] },
  RoundTrip: { "from": ["string"], "to": ["string"], "measuredMs": ["number"], "minMs": ["number"], "jitterMs": ["number"], "estimateMs": ["number"], "tableMs": ["number"], "price": ["number"] },
  ListLinkEventsRequest: {},
  ListLinkEventsResponse: { "links": ["LinkEvents", "list"] },
  LinkEvents: { "from": ["string"], "to": ["string"], "class": ["string"], "events": ["number"], "since": ["Date", "optional"], "path": ["string"] },
  ListPendingSendsRequest: {},
  ListPendingSendsResponse: { "rooms": ["PendingSends", "list"] },
  PendingSends: { "node": ["string"], "app": ["string"], "room": ["string"], "sends": ["number"], "refused": ["number"], "since": ["Date", "optional"] },
  GetFeatureLevelRequest: {},
  FeatureLevel: { "level": ["number"], "supported": ["number"], "nodes": ["number", "map"], "waitingFor": ["string", "list"] },
  GetGossipKeysRequest: {},
  RotateGossipKeysRequest: { "version": ["number"] },
  GossipKeys: { "version": ["number"], "rotating": ["boolean"], "waitingFor": ["string", "list"] },
  ListGroupsRequest: { "pageToken": ["string"] },
  ListGroupsResponse: { "groups": ["GroupDetails", "list"], "nextPageToken": ["string"] },
  GroupPolicy: { "survive": ["string"], "allow": ["string", "list"], "forbid": ["string", "list"] },
  GroupDetails: { "group": ["number"], "region": ["string"], "policy": ["GroupPolicy", "optional"], "leader": ["string"], "term": ["number"], "epoch": ["number"], "rooms": ["number"], "replicas": ["Replica", "list"], "missing": ["string", "list"] },
  Replica: { "node": ["string"], "region": ["string"], "voter": ["boolean"], "applied": ["number"] },
  GetGroupPlanRequest: { "group": ["number", "optional"] },
  GroupPlan: { "group": ["number"], "region": ["string"], "policy": ["GroupPolicy", "optional"], "leader": ["string"], "voters": ["string", "list"], "learners": ["string", "list"], "wantVoters": ["string", "list"], "wantLearners": ["string", "list"], "losses": ["string", "list"], "underReplicated": ["string"], "next": ["string"], "why": ["string"], "paused": ["boolean"], "failure": ["string"], "replacing": ["string", "list"] },
  MoveLeaderRequest: { "group": ["number", "optional"], "node": ["string"] },
  ReplaceReplicaRequest: { "group": ["number", "optional"], "oldNode": ["string"], "newNode": ["string"] },
  CancelReplacementRequest: { "group": ["number", "optional"] },
  SetReconciliationRequest: { "paused": ["boolean"] },
  SetReconciliationResponse: {},
  AddGroupsRequest: { "region": ["string"], "count": ["number"], "policy": ["GroupPolicy", "optional"] },
  AddGroupsResponse: { "groups": ["GroupPlan", "list"] },
  SettlePlacementRequest: {},
  SettlePlacementResponse: { "settled": ["boolean"], "groupsDone": ["number"], "groups": ["number"] },
  RecoverGroupRequest: { "group": ["number", "optional"], "acceptLoss": ["boolean"], "survivor": ["string"], "epoch": ["number"] },
  RecoverGroupResponse: { "voters": ["string", "list"], "available": ["string", "list"], "quorum": ["number"], "survivor": ["string"], "epoch": ["number"], "loss": ["string", "list"], "recovered": ["boolean"] },
  ListRecoveredFilesRequest: {},
  ListRecoveredFilesResponse: { "files": ["RecoveredFile", "list"] },
  RecoveredFile: { "node": ["string"], "group": ["number"], "epoch": ["number"], "rooms": ["number"], "events": ["number"], "file": ["string"] },
  PurgeGroupRequest: { "group": ["number", "optional"] },
  PurgeGroupResponse: { "purge": ["number"] },
  ListPurgesRequest: {},
  ListPurgesResponse: { "replicas": ["ReplicaPurge", "list"] },
  ReplicaPurge: { "group": ["number"], "node": ["string"], "done": ["number"], "wanted": ["number"] },
  MoveRoomRequest: { "app": ["string"], "room": ["string"], "region": ["string"], "fromGroup": ["number", "optional"] },
  RoomMove: { "moved": ["boolean"], "fromGroup": ["number"], "toGroup": ["number"], "region": ["string"], "eventsCopied": ["number"], "events": ["number"], "pausedMs": ["number"] },
  GetRoomPlacementRequest: { "app": ["string"], "room": ["string"] },
  RoomPlacement: { "reason": ["string"], "group": ["GroupPlan", "optional"] },
  GetRoomAdviceRequest: { "app": ["string"], "room": ["string"] },
  RoomAdvice: { "region": ["string"], "moveTo": ["string"], "why": ["string"], "homes": ["HomeEstimate", "list"] },
  HomeEstimate: { "region": ["string"], "sendP50Ms": ["number"], "sendP95Ms": ["number"], "deliveryP50Ms": ["number"], "deliveryP95Ms": ["number"], "refused": ["string"], "first": ["string"] },
  GetRoomPathRequest: { "app": ["string"], "room": ["string"], "region": ["string"] },
  RoomPath: { "group": ["number"], "hops": ["RelayHop", "list"], "rttMs": ["number"], "incomplete": ["string"] },
  RelayHop: { "node": ["string"], "region": ["string"], "upstream": ["string"], "rttMs": ["number"], "subscribed": ["boolean"], "why": ["string", "list"] },
  ListCostsRequest: { "prices": ["string"], "app": ["string"], "since": ["Date", "optional"], "until": ["Date", "optional"], "pageToken": ["string"] },
  ListCostsResponse: { "costs": ["Cost", "list"], "nextPageToken": ["string"] },
  Cost: { "app": ["string"], "since": ["string"], "until": ["string"], "currency": ["string"], "lines": ["CostLine", "list"], "total": ["string"], "unpriced": ["string", "list"], "unreachableNodes": ["number"] },
  CostLine: { "item": ["string"], "quantity": ["string"], "unit": ["string"], "price": ["string"], "amount": ["string"] },
  ListAppDeletionsRequest: { "app": ["string"] },
  ListAppDeletionsResponse: { "deletions": ["AppDeletion", "list"] },
  ListUnusedFilesRequest: { "app": ["string"], "room": ["string"], "uploader": ["string"], "pageToken": ["string"] },
  UnusedFile: { "room": ["string"], "fileId": ["string"], "uploader": ["string"], "size": ["number"], "uploaded": ["Date", "optional"] },
  ListUnusedFilesResponse: { "files": ["UnusedFile", "list"], "nextPageToken": ["string"], "problems": ["string", "list"] },
  DeleteUnusedFileRequest: { "app": ["string"], "room": ["string"], "fileId": ["string"] },
  DeleteUnusedFileResponse: { "deleted": ["boolean"], "problems": ["string", "list"] },
  GetForecastRequest: { "region": ["string"] },
  Forecast: { "region": ["string"], "regions": ["string", "list"], "node": ["string"], "time": ["Date", "optional"], "historyDays": ["number"], "scaling": ["ScalingAdvice", "optional"], "series": ["ForecastSeries", "list"], "anomalies": ["LoadAnomaly", "list"] },
  ForecastSeries: { "name": ["string"], "history": ["LoadSample", "list"], "curve": ["ForecastPoint", "list"], "accuracy": ["ForecastAccuracy", "list"] },
  LoadSample: { "time": ["Date", "optional"], "value": ["number"] },
  ForecastPoint: { "time": ["Date", "optional"], "value": ["number"], "q10": ["number"], "q90": ["number"], "q99": ["number"] },
  ForecastAccuracy: { "horizonSeconds": ["number"], "samples": ["number"], "mae": ["number"], "lastValueMae": ["number"], "lastWeekMae": ["number"], "underQ90": ["number"] },
  ScalingAdvice: { "mode": ["string"], "reason": ["string"], "sessions": ["number"], "presentNodes": ["number"], "neededNodes": ["number"], "advisedNodes": ["number"], "wantedNodes": ["number"], "sessionsPerNode": ["number"], "minNodes": ["number"], "leadSeconds": ["number"], "savings": ["ScalingSavings", "optional"] },
  ScalingSavings: { "hours": ["number"], "nodeHours": ["number"], "shortRatio": ["number"], "savedVsPeak": ["number"], "savedVsReactive": ["number"] },
  LoadAnomaly: { "series": ["string"], "time": ["Date", "optional"], "value": ["number"], "low": ["number"], "high": ["number"] },
  Function: { "name": ["string"], "version": ["number"], "kind": ["string"], "filename": ["string"], "sourceSha256": ["string"], "bytes": ["number"], "exports": ["string", "list"], "schedules": ["FunctionSchedule", "list"], "tool": ["FunctionTool", "optional"], "hosts": ["string", "list"], "rooms": ["string", "list"], "failClosed": ["boolean"], "secrets": ["string", "list"], "createTime": ["Date", "optional"], "deployTime": ["Date", "optional"], "versions": ["FunctionVersion", "list"], "failOpen": ["boolean"], "failOpenAtSites": ["boolean"] },
  FunctionSchedule: { "cron": ["string"], "timezone": ["string"], "room": ["string"] },
  FunctionTool: { "description": ["string"], "parameters": ["string"], "readOnly": ["boolean"] },
  FunctionVersion: { "version": ["number"], "filename": ["string"], "sourceSha256": ["string"], "bytes": ["number"], "deployTime": ["Date", "optional"], "rolledBack": ["boolean"] },
  ListFunctionsRequest: { "app": ["string"], "pageToken": ["string"] },
  ListFunctionsResponse: { "functions": ["Function", "list"], "nextPageToken": ["string"] },
  GetFunctionRequest: { "app": ["string"], "name": ["string"] },
  UploadFunctionRequest: { "app": ["string"], "uploadId": ["string"], "size": ["number"], "offset": ["number"], "data": ["Uint8Array"] },
  UploadFunctionResponse: { "uploadId": ["string"], "received": ["number"] },
  DeployFunctionRequest: { "app": ["string"], "name": ["string"], "filename": ["string"], "source": ["string"], "uploadId": ["string"], "hosts": ["string", "list"], "rooms": ["string", "list"], "failClosed": ["boolean"], "secrets": ["FunctionSecret", "list"], "failOpen": ["boolean"], "failOpenAtSites": ["boolean"] },
  FunctionSecret: { "name": ["string"], "value": ["string"] },
  DeployFunctionResponse: { "running": ["boolean"], "unchanged": ["boolean"], "function": ["Function", "optional"], "warnings": ["string", "list"] },
  RollbackFunctionRequest: { "app": ["string"], "name": ["string"], "version": ["number"], "lastLive": ["boolean"] },
  DeleteFunctionRequest: { "app": ["string"], "name": ["string"] },
  SetFunctionSecretRequest: { "app": ["string"], "name": ["string"], "secret": ["string"], "value": ["string"] },
  DeleteFunctionSecretRequest: { "app": ["string"], "name": ["string"], "secret": ["string"] },
  CallFunctionRequest: { "name": ["string"], "room": ["string"], "input": ["string"], "actAs": ["string"], "clientMsgId": ["string"] },
  CallFunctionResponse: { "output": ["string"] },
  ListFunctionLogsRequest: { "app": ["string"], "name": ["string"], "cursor": ["string"] },
  FunctionLog: { "time": ["Date", "optional"], "node": ["string"], "function": ["string"], "version": ["number"], "trigger": ["string"], "room": ["string"], "level": ["string"], "text": ["string"] },
  ListFunctionLogsResponse: { "entries": ["FunctionLog", "list"], "cursor": ["string"], "more": ["boolean"], "warning": ["string"] },
  ListFunctionFailuresRequest: { "app": ["string"], "name": ["string"], "room": ["string"], "pageToken": ["string"] },
  FunctionFailure: { "function": ["string"], "version": ["number"], "trigger": ["string"], "room": ["string"], "seq": ["number"], "attempts": ["number"], "error": ["string"], "time": ["Date", "optional"], "lastSeq": ["number"] },
  ListFunctionFailuresResponse: { "failures": ["FunctionFailure", "list"], "nextPageToken": ["string"], "warning": ["string"] },
  ReplayFunctionFailuresRequest: { "app": ["string"], "name": ["string"], "room": ["string"], "eventSeq": ["number"], "discard": ["boolean"] },
  ReplayFunctionFailuresResponse: { "replayed": ["number"], "failed": ["number"], "discarded": ["number"], "more": ["boolean"] },
  Finding: { "code": ["string"], "severity": ["Severity"], "subject": ["string"], "summary": ["string"], "evidence": ["string", "list"], "cause": ["string"], "command": ["string"], "runbook": ["string"] },
  ListFindingsRequest: {},
  ListFindingsResponse: { "findings": ["Finding", "list"], "node": ["string"], "nodes": ["number"], "responding": ["number"], "omitted": ["number"] },
  GetUserHomeRequest: { "user": ["string"] },
  UserHome: { "user": ["string"], "home": ["string"], "ready": ["boolean"] },
  SetUserHomesRequest: { "users": ["string", "list"], "home": ["string"] },
  SetUserHomesResponse: { "homes": ["UserHome", "list"] },
  SetMemberMetadataRequest: { "room": ["string"], "user": ["string"], "metadata": ["JsonObject", "optional"], "actAs": ["string"], "clientMsgId": ["string"] },
  SuspendUserRequest: { "user": ["string"], "undo": ["boolean"], "reason": ["string"], "handOver": ["boolean"] },
  Suspension: { "user": ["string"], "since": ["Date", "optional"], "handover": ["RoomHandover", "optional"] },
  RoomHandover: { "newOwners": ["string", "map"], "moreNewOwners": ["number"], "ownerlessRooms": ["string", "list"], "moreOwnerlessRooms": ["number"], "incomplete": ["boolean"] },
  GetSuspensionsRequest: { "users": ["string", "list"] },
  GetSuspensionsResponse: { "suspensions": ["Suspension", "list"] },
  ListAuditEntriesRequest: { "pageToken": ["string"] },
  ListAuditEntriesResponse: { "entries": ["AuditEntry", "list"], "nextPageToken": ["string"] },
  AuditEntry: { "entryId": ["number"], "time": ["Date", "optional"], "actor": ["string"], "action": ["string"], "fields": ["string", "map"], "reason": ["string"] },
  Profile: { "user": ["string"], "name": ["string"], "avatar": ["string"], "fields": ["string", "map"], "version": ["number"], "restricted": ["boolean"], "deactivated": ["boolean"], "stale": ["boolean"] },
  GetProfileRequest: { "user": ["string"] },
  GetProfilesRequest: { "users": ["string", "list"], "fresh": ["boolean"] },
  GetProfilesResponse: { "profiles": ["Profile", "list"], "unknown": ["string", "list"], "unavailable": ["string", "list"] },
  UpdateProfileRequest: { "user": ["string"], "name": ["string", "optional"], "avatar": ["string", "optional"], "fields": ["string", "map"], "clear": ["boolean"] },
  SetAvatarRequest: { "user": ["string"], "image": ["Uint8Array"] },
  ListUsersRequest: { "query": ["string"], "limit": ["number"], "pageToken": ["string"], "suspended": ["boolean"] },
  ListUsersResponse: { "users": ["Profile", "list"], "nextPageToken": ["string"], "incomplete": ["boolean"] },
  GetPushConfigRequest: { "app": ["string"] },
  PushConfig: { "app": ["string"], "enabled": ["boolean"], "privacy": ["string"], "webpush": ["WebPushConfig", "optional"], "apns": ["ApnsConfig", "optional"], "fcm": ["FcmConfig", "optional"], "sharedDevices": ["boolean"] },
  WebPushConfig: { "subject": ["string"], "publicKey": ["string"] },
  ApnsConfig: { "teamId": ["string"], "keyId": ["string"], "topic": ["string"], "url": ["string"], "otherTopics": ["string", "list"] },
  FcmConfig: { "projectId": ["string"], "clientEmail": ["string"], "url": ["string"] },
  ConfigurePushRequest: { "app": ["string"], "privacy": ["string"], "webpush": ["WebPushSetup", "optional"], "apns": ["ApnsSetup", "optional"], "fcm": ["FcmSetup", "optional"], "remove": ["string", "list"], "sharedDevices": ["boolean", "optional"] },
  WebPushSetup: { "subject": ["string"], "privateKey": ["string"] },
  ApnsSetup: { "key": ["string"], "keyId": ["string"], "teamId": ["string"], "topic": ["string"], "url": ["string"], "otherTopics": ["string", "list"] },
  FcmSetup: { "serviceAccount": ["string"], "url": ["string"] },
  GetPushKeyRequest: {},
  PushKey: { "key": ["string"], "providers": ["string", "list"] },
  RegisterPushDeviceRequest: { "user": ["string"], "device": ["string"], "provider": ["string"], "address": ["string"], "p256dh": ["string"], "auth": ["string"], "environment": ["string"], "fid": ["boolean"], "exclusive": ["boolean"], "threadBadge": ["boolean"], "topic": ["string"], "shared": ["boolean"] },
  PushDevice: { "device": ["string"], "provider": ["string"], "host": ["string"], "environment": ["string"], "address": ["string"], "registered": ["Date", "optional"], "incomplete": ["boolean"], "threadBadge": ["boolean"], "topic": ["string"] },
  UnregisterPushDeviceRequest: { "user": ["string"], "device": ["string"] },
  UnregisterPushDeviceResponse: { "removed": ["boolean"] },
  ListPushDevicesRequest: { "user": ["string"] },
  ListPushDevicesResponse: { "devices": ["PushDevice", "list"] },
  TestPushRequest: { "user": ["string"], "device": ["string"] },
  TestPushResponse: { "node": ["string"], "results": ["PushOutcome", "list"] },
  PushOutcome: { "device": ["string"], "provider": ["string"], "outcome": ["string"], "reason": ["string"], "tookMs": ["number"] },
  ListPushResultsRequest: { "user": ["string"] },
  ListPushResultsResponse: { "results": ["PushResult", "list"] },
  PushResult: { "time": ["Date", "optional"], "device": ["string"], "provider": ["string"], "outcome": ["string"], "reason": ["string"], "kind": ["string"] },
  GetPushPreferencesRequest: { "user": ["string"] },
  SetPushPreferencesRequest: { "user": ["string"], "level": ["string"], "quietHours": ["QuietHours", "optional"] },
  PushPreferences: { "level": ["string"], "quietHours": ["QuietHours", "optional"] },
  QuietHours: { "start": ["string"], "end": ["string"], "timeZone": ["string"] },
  SearchMessagesRequest: { "query": ["string"], "room": ["string"], "pageSize": ["number"], "pageToken": ["string"], "timeZone": ["string"], "actAs": ["string"], "nearest": ["boolean"], "senders": ["string", "list"], "mentions": ["string", "list"], "has": ["string", "list"], "is": ["string", "list"], "after": ["string"], "before": ["string"] },
  SearchMessagesResponse: { "hits": ["MessageHit", "list"], "nextPageToken": ["string"], "unreachable": ["SearchGap", "list"], "moreUnreachable": ["number"], "roomsLimited": ["boolean"], "excluded": ["string", "list"], "warnings": ["SearchWarning", "list"] },
  MessageHit: { "message": ["Message", "optional"], "highlights": ["Highlight", "list"], "truncated": ["boolean"] },
  Highlight: { "field": ["string"], "index": ["number"], "start": ["number"], "end": ["number"] },
  SearchGap: { "room": ["string"], "group": ["number"], "code": ["string"] },
  SearchWarning: { "filter": ["string"], "code": ["string"], "message": ["string"] },
  GetClusterSecretRequest: {},
  RotateClusterSecretRequest: { "graceSeconds": ["number"] },
  ClusterSecret: { "current": ["string"], "rotating": ["boolean"], "graceEnd": ["Date", "optional"], "waitingFor": ["string", "list"], "offline": ["string", "list"] },
  CreateInvitationRequest: { "user": ["string"], "origin": ["string"], "displayName": ["string"], "home": ["string"], "validSeconds": ["number"] },
  Invitation: { "id": ["string"], "url": ["string"], "qrCode": ["Uint8Array"], "expires": ["Date", "optional"] },
  ListSignInsRequest: { "user": ["string"] },
  ListSignInsResponse: { "signIns": ["SignIn", "list"] },
  SignIn: { "id": ["string"], "device": ["string"], "created": ["Date", "optional"], "lastUsed": ["Date", "optional"], "expires": ["Date", "optional"] },
  EndSignInRequest: { "user": ["string"], "id": ["string"] },
  EndSignInResponse: { "ended": ["boolean"] },
  GetSignInStatesRequest: { "users": ["string", "list"] },
  GetSignInStatesResponse: { "states": ["SignInState", "list"] },
  SignInState: { "user": ["string"], "devices": ["number"], "lastUsed": ["Date", "optional"], "invitedUntil": ["Date", "optional"], "unavailable": ["boolean"] },
  Site: { "name": ["string"], "state": ["string"], "apps": ["string", "list"], "nodes": ["string", "list"], "releases": ["string", "list"], "outdated": ["boolean"], "limited": ["boolean"], "link": ["string"], "rttMs": ["number"], "lastContact": ["Date", "optional"], "queuedAtSite": ["number", "optional"], "queuedForSite": ["number", "optional"], "offlineUntil": ["Date", "optional"], "offlineLimit": ["string"], "groups": ["number", "list"], "uncopied": ["number", "list"], "unrecovered": ["number", "list"], "successor": ["string"], "ready": ["boolean"] },
  ListSitesRequest: { "site": ["string"] },
  ListSitesResponse: { "sites": ["Site", "list"] },
  AddSiteRequest: { "site": ["string"], "apps": ["string", "list"], "nodes": ["number"], "groups": ["number"], "lifeS": ["number"], "chatPage": ["boolean"], "signerChain": ["string"], "signerKey": ["string"], "limited": ["boolean"], "exception": ["boolean"] },
  AddSiteResponse: { "site": ["Site", "optional"], "tokens": ["string", "list"] },
  RemoveSiteRequest: { "site": ["string"], "successor": ["string"], "force": ["boolean"], "stolen": ["boolean"] },
  RemoveSiteResponse: { "site": ["Site", "optional"], "exposed": ["SiteExposure", "list"] },
  SiteExposure: { "app": ["string"], "what": ["string"], "action": ["string"] },
  RecoverSiteRequest: { "site": ["string"] },
  RecoverSiteResponse: { "groups": ["RecoveredSiteGroup", "list"] },
  RecoveredSiteGroup: { "group": ["number"], "node": ["string"], "rooms": ["number"], "lastChange": ["Date", "optional"], "empty": ["boolean"] },
  Issuer: { "issuer": ["string"], "jwksUri": ["string"], "audiences": ["string", "list"], "audienceClaim": ["string"], "fetched": ["Date", "optional"], "failure": ["string"] },
  ListIssuersRequest: { "app": ["string"] },
  ListIssuersResponse: { "issuers": ["Issuer", "list"] },
  SetIssuerRequest: { "app": ["string"], "issuer": ["Issuer", "optional"] },
  DeleteIssuerRequest: { "app": ["string"], "issuer": ["string"] },
  ListErasuresRequest: { "app": ["string"], "pageToken": ["string"] },
  ListErasuresResponse: { "erasures": ["Erasure", "list"], "nextPageToken": ["string"] },
  Erasure: { "user": ["string"], "room": ["string"], "time": ["Date", "optional"] },
  ReencryptRoomsRequest: { "app": ["string"], "group": ["number", "optional"], "pageToken": ["string"] },
  ReencryptRoomsResponse: { "events": ["number"], "unreadable": ["number"], "failure": ["string"], "nextPageToken": ["string"] },
  ListThreadsRequest: { "user": ["string"], "room": ["string"], "unread": ["boolean"], "pageSize": ["number"], "pageToken": ["string"] },
  ListThreadsResponse: { "threads": ["Thread", "list"], "nextPageToken": ["string"], "unreadReplies": ["number"], "unreadThreads": ["number"] },
  Thread: { "room": ["string"], "thread": ["number"], "following": ["boolean"], "unreadReplies": ["number"], "readSeq": ["number"], "lastSeq": ["number"], "lastTime": ["Date", "optional"], "root": ["Message", "optional"], "lastReply": ["Message", "optional"], "replies": ["number"] },
  GetThreadRequest: { "user": ["string"], "room": ["string"], "thread": ["number"] },
  FollowThreadRequest: { "user": ["string"], "room": ["string"], "thread": ["number"], "clientMsgId": ["string"] },
  UnfollowThreadRequest: { "user": ["string"], "room": ["string"], "thread": ["number"], "clientMsgId": ["string"] },
  MarkThreadReadRequest: { "user": ["string"], "room": ["string"], "thread": ["number"], "readSeq": ["number"] }
};
var services = {
  rooms: {
    createRoom: { "path": "RoomService/CreateRoom", "input": "CreateRoomRequest", "output": "Ack", "retry": "keyed" },
    getRoom: { "path": "RoomService/GetRoom", "input": "GetRoomRequest", "output": "Room", "retry": "read" },
    listRooms: { "path": "RoomService/ListRooms", "input": "ListRoomsRequest", "output": "ListRoomsResponse", "retry": "read" },
    iterRooms: { "path": "RoomService/ListRooms", "input": "ListRoomsRequest", "output": "ListRoomsResponse", "retry": "read", "paging": { "items": "rooms", "token": "pageToken", "next": "nextPageToken" } },
    setSetting: { "path": "RoomService/SetSetting", "input": "SetSettingRequest", "output": "Ack", "retry": "keyed" },
    deleteRoom: { "path": "RoomService/DeleteRoom", "input": "DeleteRoomRequest", "output": "Ack", "retry": "keyed" },
    listMembers: { "path": "RoomService/ListMembers", "input": "ListMembersRequest", "output": "ListMembersResponse", "retry": "read" },
    iterMembers: { "path": "RoomService/ListMembers", "input": "ListMembersRequest", "output": "ListMembersResponse", "retry": "read", "paging": { "items": "members", "token": "pageToken", "next": "nextPageToken" } },
    addMember: { "path": "RoomService/AddMember", "input": "AddMemberRequest", "output": "Ack", "retry": "keyed" },
    addMembers: { "path": "RoomService/AddMembers", "input": "AddMembersRequest", "output": "AddMembersResponse", "retry": "keyed" },
    inviteMember: { "path": "RoomService/InviteMember", "input": "InviteMemberRequest", "output": "Ack", "retry": "keyed" },
    removeMember: { "path": "RoomService/RemoveMember", "input": "RemoveMemberRequest", "output": "Ack", "retry": "keyed" },
    setRole: { "path": "RoomService/SetRole", "input": "SetRoleRequest", "output": "Ack", "retry": "keyed" },
    muteMember: { "path": "RoomService/MuteMember", "input": "MuteMemberRequest", "output": "Ack", "retry": "keyed" },
    banMember: { "path": "RoomService/BanMember", "input": "BanMemberRequest", "output": "Ack", "retry": "keyed" },
    listReaders: { "path": "RoomService/ListReaders", "input": "ListReadersRequest", "output": "ListReadersResponse", "retry": "read" }
  },
  messages: {
    sendMessage: { "path": "MessageService/SendMessage", "input": "SendMessageRequest", "output": "Ack", "retry": "keyed" },
    broadcastMessage: { "path": "MessageService/BroadcastMessage", "input": "BroadcastMessageRequest", "output": "BroadcastMessageResponse", "retry": "keyed" },
    importMessages: { "path": "MessageService/ImportMessages", "input": "ImportMessagesRequest", "output": "ImportMessagesResponse", "retry": "repeatable" },
    listMessages: { "path": "MessageService/ListMessages", "input": "ListMessagesRequest", "output": "ListMessagesResponse", "retry": "read" },
    iterMessages: { "path": "MessageService/ListMessages", "input": "ListMessagesRequest", "output": "ListMessagesResponse", "retry": "read", "paging": { "items": "messages", "token": "pageToken", "next": "olderPageToken" } },
    getMessage: { "path": "MessageService/GetMessage", "input": "GetMessageRequest", "output": "Message", "retry": "read" },
    listVersions: { "path": "MessageService/ListVersions", "input": "ListVersionsRequest", "output": "ListVersionsResponse", "retry": "read" },
    listReactions: { "path": "MessageService/ListReactions", "input": "ListReactionsRequest", "output": "ListReactionsResponse", "retry": "read" },
    iterReactions: { "path": "MessageService/ListReactions", "input": "ListReactionsRequest", "output": "ListReactionsResponse", "retry": "read", "paging": { "items": "reactions", "token": "pageToken", "next": "nextPageToken" } },
    editMessage: { "path": "MessageService/EditMessage", "input": "EditMessageRequest", "output": "Ack", "retry": "keyed" },
    recallMessage: { "path": "MessageService/RecallMessage", "input": "RecallMessageRequest", "output": "Ack", "retry": "keyed" },
    reactToMessage: { "path": "MessageService/ReactToMessage", "input": "ReactToMessageRequest", "output": "Ack", "retry": "keyed" },
    pinMessage: { "path": "MessageService/PinMessage", "input": "PinMessageRequest", "output": "Ack", "retry": "keyed" },
    scheduleMessage: { "path": "MessageService/ScheduleMessage", "input": "ScheduleMessageRequest", "output": "Ack", "retry": "keyed" },
    listScheduledMessages: { "path": "MessageService/ListScheduledMessages", "input": "ListScheduledMessagesRequest", "output": "ListScheduledMessagesResponse", "retry": "read" },
    iterScheduledMessages: { "path": "MessageService/ListScheduledMessages", "input": "ListScheduledMessagesRequest", "output": "ListScheduledMessagesResponse", "retry": "read", "paging": { "items": "messages", "token": "pageToken", "next": "nextPageToken" } },
    cancelScheduledMessage: { "path": "MessageService/CancelScheduledMessage", "input": "CancelScheduledMessageRequest", "output": "Ack", "retry": "keyed" },
    reportMessage: { "path": "MessageService/ReportMessage", "input": "ReportMessageRequest", "output": "Report", "retry": "once" },
    listReports: { "path": "MessageService/ListReports", "input": "ListReportsRequest", "output": "ListReportsResponse", "retry": "read" },
    iterReports: { "path": "MessageService/ListReports", "input": "ListReportsRequest", "output": "ListReportsResponse", "retry": "read", "paging": { "items": "reports", "token": "pageToken", "next": "nextPageToken" } },
    closeReport: { "path": "MessageService/CloseReport", "input": "CloseReportRequest", "output": "Report", "retry": "once" },
    beginUpload: { "path": "MessageService/BeginUpload", "input": "BeginUploadRequest", "output": "Upload", "retry": "repeatable" },
    getFile: { "path": "MessageService/GetFile", "input": "GetFileRequest", "output": "File", "retry": "read" }
  },
  streams: {
    openStream: { "path": "StreamService/OpenStream", "input": "OpenStreamRequest", "output": "OpenStreamResponse", "retry": "keyed" },
    appendStream: { "path": "StreamService/AppendStream", "input": "AppendStreamRequest", "output": "AppendStreamResponse", "retry": "once" },
    endStream: { "path": "StreamService/EndStream", "input": "EndStreamRequest", "output": "Ack", "retry": "keyed" },
    cancelStream: { "path": "StreamService/CancelStream", "input": "CancelStreamRequest", "output": "CancelStreamResponse", "retry": "repeatable" },
    readStream: { "path": "StreamService/ReadStream", "input": "ReadStreamRequest", "output": "ReadStreamResponse", "retry": "read", "streaming": true }
  },
  users: {
    listConversations: { "path": "UserService/ListConversations", "input": "ListConversationsRequest", "output": "ListConversationsResponse", "retry": "read" },
    iterConversations: { "path": "UserService/ListConversations", "input": "ListConversationsRequest", "output": "ListConversationsResponse", "retry": "read", "paging": { "items": "conversations", "token": "pageToken", "next": "nextPageToken" } },
    updateConversation: { "path": "UserService/UpdateConversation", "input": "UpdateConversationRequest", "output": "Ack", "retry": "keyed" },
    getPresence: { "path": "UserService/GetPresence", "input": "GetPresenceRequest", "output": "Presence", "retry": "read" },
    hidePresence: { "path": "UserService/HidePresence", "input": "HidePresenceRequest", "output": "Ack", "retry": "keyed" },
    disconnectUser: { "path": "UserService/DisconnectUser", "input": "DisconnectUserRequest", "output": "DisconnectUserResponse", "retry": "once" },
    eraseUser: { "path": "UserService/EraseUser", "input": "EraseUserRequest", "output": "EraseUserResponse", "retry": "repeatable" },
    exportUser: { "path": "UserService/ExportUser", "input": "ExportUserRequest", "output": "ExportUserResponse", "retry": "read" },
    iterExportUser: { "path": "UserService/ExportUser", "input": "ExportUserRequest", "output": "ExportUserResponse", "retry": "read", "paging": { "items": "messages", "token": "pageToken", "next": "nextPageToken" } }
  },
  hooks: {
    listHooks: { "path": "HookService/ListHooks", "input": "ListHooksRequest", "output": "ListHooksResponse", "retry": "read" },
    setHook: { "path": "HookService/SetHook", "input": "SetHookRequest", "output": "Hook", "retry": "once" },
    deleteHook: { "path": "HookService/DeleteHook", "input": "DeleteHookRequest", "output": "ListHooksResponse", "retry": "once" },
    rotateHookSecret: { "path": "HookService/RotateHookSecret", "input": "RotateHookSecretRequest", "output": "Hook", "retry": "once" },
    testHook: { "path": "HookService/TestHook", "input": "TestHookRequest", "output": "TestHookResponse", "retry": "once" },
    replayHook: { "path": "HookService/ReplayHook", "input": "ReplayHookRequest", "output": "ReplayHookResponse", "retry": "once" }
  },
  bots: {
    listBots: { "path": "BotService/ListBots", "input": "ListBotsRequest", "output": "ListBotsResponse", "retry": "read" },
    iterBots: { "path": "BotService/ListBots", "input": "ListBotsRequest", "output": "ListBotsResponse", "retry": "read", "paging": { "items": "bots", "token": "pageToken", "next": "nextPageToken" } },
    getBot: { "path": "BotService/GetBot", "input": "GetBotRequest", "output": "Bot", "retry": "read" },
    setBot: { "path": "BotService/SetBot", "input": "SetBotRequest", "output": "Bot", "retry": "once" },
    deleteBot: { "path": "BotService/DeleteBot", "input": "DeleteBotRequest", "output": "Bot", "retry": "once" },
    testBot: { "path": "BotService/TestBot", "input": "TestBotRequest", "output": "TestBotResponse", "retry": "once" }
  },
  knowledge: {
    addDocuments: { "path": "KnowledgeService/AddDocuments", "input": "AddDocumentsRequest", "output": "AddDocumentsResponse", "retry": "repeatable" },
    listDocuments: { "path": "KnowledgeService/ListDocuments", "input": "ListDocumentsRequest", "output": "ListDocumentsResponse", "retry": "read" },
    iterDocuments: { "path": "KnowledgeService/ListDocuments", "input": "ListDocumentsRequest", "output": "ListDocumentsResponse", "retry": "read", "paging": { "items": "documents", "token": "pageToken", "next": "nextPageToken" } },
    removeDocuments: { "path": "KnowledgeService/RemoveDocuments", "input": "RemoveDocumentsRequest", "output": "RemoveDocumentsResponse", "retry": "once" },
    listKnowledgeBases: { "path": "KnowledgeService/ListKnowledgeBases", "input": "ListKnowledgeBasesRequest", "output": "ListKnowledgeBasesResponse", "retry": "read" },
    deleteKnowledgeBase: { "path": "KnowledgeService/DeleteKnowledgeBase", "input": "DeleteKnowledgeBaseRequest", "output": "RemoveDocumentsResponse", "retry": "once" },
    searchKnowledge: { "path": "KnowledgeService/SearchKnowledge", "input": "SearchKnowledgeRequest", "output": "SearchKnowledgeResponse", "retry": "read" },
    getEmbeddingModel: { "path": "KnowledgeService/GetEmbeddingModel", "input": "GetEmbeddingModelRequest", "output": "EmbeddingModel", "retry": "read" },
    setEmbeddingModel: { "path": "KnowledgeService/SetEmbeddingModel", "input": "SetEmbeddingModelRequest", "output": "EmbeddingModel", "retry": "once" }
  },
  apps: {
    getApp: { "path": "AppService/GetApp", "input": "GetAppRequest", "output": "App", "retry": "read" },
    updateApp: { "path": "AppService/UpdateApp", "input": "UpdateAppRequest", "output": "App", "retry": "once" },
    getUsage: { "path": "AppService/GetUsage", "input": "GetUsageRequest", "output": "Usage", "retry": "read" },
    listKeys: { "path": "AppService/ListKeys", "input": "ListKeysRequest", "output": "ListKeysResponse", "retry": "read" },
    createApp: { "path": "AppService/CreateApp", "input": "CreateAppRequest", "output": "CreateAppResponse", "retry": "keyed" },
    listApps: { "path": "AppService/ListApps", "input": "ListAppsRequest", "output": "ListAppsResponse", "retry": "read" },
    iterApps: { "path": "AppService/ListApps", "input": "ListAppsRequest", "output": "ListAppsResponse", "retry": "read", "paging": { "items": "apps", "token": "pageToken", "next": "nextPageToken" } },
    createKey: { "path": "AppService/CreateKey", "input": "CreateKeyRequest", "output": "Key", "retry": "once" },
    deleteKey: { "path": "AppService/DeleteKey", "input": "DeleteKeyRequest", "output": "ListKeysResponse", "retry": "once" },
    deleteApp: { "path": "AppService/DeleteApp", "input": "DeleteAppRequest", "output": "DeleteAppResponse", "retry": "once" },
    createAppToken: { "path": "AppService/CreateAppToken", "input": "CreateAppTokenRequest", "output": "AppToken", "retry": "once" },
    listRules: { "path": "AppService/ListRules", "input": "ListRulesRequest", "output": "ListRulesResponse", "retry": "read" },
    setRule: { "path": "AppService/SetRule", "input": "SetRuleRequest", "output": "ListRulesResponse", "retry": "once" },
    deleteRule: { "path": "AppService/DeleteRule", "input": "DeleteRuleRequest", "output": "ListRulesResponse", "retry": "once" }
  },
  mesh: {
    getMesh: { "path": "MeshService/GetMesh", "input": "GetMeshRequest", "output": "Mesh", "retry": "read" },
    listTraces: { "path": "MeshService/ListTraces", "input": "ListTracesRequest", "output": "ListTracesResponse", "retry": "read" },
    getTrace: { "path": "MeshService/GetTrace", "input": "GetTraceRequest", "output": "GetTraceResponse", "retry": "read" },
    listJoinTokens: { "path": "MeshService/ListJoinTokens", "input": "ListJoinTokensRequest", "output": "ListJoinTokensResponse", "retry": "read" },
    createJoinToken: { "path": "MeshService/CreateJoinToken", "input": "CreateJoinTokenRequest", "output": "JoinToken", "retry": "once" },
    deleteJoinToken: { "path": "MeshService/DeleteJoinToken", "input": "DeleteJoinTokenRequest", "output": "ListJoinTokensResponse", "retry": "once" }
  },
  blocks: {
    blockUser: { "path": "BlockService/BlockUser", "input": "BlockUserRequest", "output": "BlockUserResponse", "retry": "repeatable" },
    unblockUser: { "path": "BlockService/UnblockUser", "input": "UnblockUserRequest", "output": "UnblockUserResponse", "retry": "repeatable" },
    listBlocks: { "path": "BlockService/ListBlocks", "input": "ListBlocksRequest", "output": "ListBlocksResponse", "retry": "read" },
    iterBlocks: { "path": "BlockService/ListBlocks", "input": "ListBlocksRequest", "output": "ListBlocksResponse", "retry": "read", "paging": { "items": "blocks", "token": "pageToken", "next": "nextPageToken" } }
  },
  nodes: {
    listNodes: { "path": "NodeService/ListNodes", "input": "ListNodesRequest", "output": "ListNodesResponse", "retry": "read" },
    getNode: { "path": "NodeService/GetNode", "input": "GetNodeRequest", "output": "NodeDetails", "retry": "read" },
    drainNode: { "path": "NodeService/DrainNode", "input": "DrainNodeRequest", "output": "DrainProgress", "retry": "once" },
    decommissionNode: { "path": "NodeService/DecommissionNode", "input": "DecommissionNodeRequest", "output": "DrainProgress", "retry": "once" },
    cancelDecommission: { "path": "NodeService/CancelDecommission", "input": "CancelDecommissionRequest", "output": "DrainProgress", "retry": "once" },
    getDrainProgress: { "path": "NodeService/GetDrainProgress", "input": "GetDrainProgressRequest", "output": "DrainProgress", "retry": "read" },
    revokeNode: { "path": "NodeService/RevokeNode", "input": "RevokeNodeRequest", "output": "NodeDetails", "retry": "once" },
    listNodeChecks: { "path": "NodeService/ListNodeChecks", "input": "ListNodeChecksRequest", "output": "ListNodeChecksResponse", "retry": "read" },
    listRoundTrips: { "path": "NodeService/ListRoundTrips", "input": "ListRoundTripsRequest", "output": "ListRoundTripsResponse", "retry": "read" },
    listLinkEvents: { "path": "NodeService/ListLinkEvents", "input": "ListLinkEventsRequest", "output": "ListLinkEventsResponse", "retry": "read" },
    listPendingSends: { "path": "NodeService/ListPendingSends", "input": "ListPendingSendsRequest", "output": "ListPendingSendsResponse", "retry": "read" },
    getFeatureLevel: { "path": "NodeService/GetFeatureLevel", "input": "GetFeatureLevelRequest", "output": "FeatureLevel", "retry": "read" },
    getGossipKeys: { "path": "NodeService/GetGossipKeys", "input": "GetGossipKeysRequest", "output": "GossipKeys", "retry": "read" },
    rotateGossipKeys: { "path": "NodeService/RotateGossipKeys", "input": "RotateGossipKeysRequest", "output": "GossipKeys", "retry": "once" }
  },
  groups: {
    listGroups: { "path": "GroupService/ListGroups", "input": "ListGroupsRequest", "output": "ListGroupsResponse", "retry": "read" },
    iterGroups: { "path": "GroupService/ListGroups", "input": "ListGroupsRequest", "output": "ListGroupsResponse", "retry": "read", "paging": { "items": "groups", "token": "pageToken", "next": "nextPageToken" } },
    getGroupPlan: { "path": "GroupService/GetGroupPlan", "input": "GetGroupPlanRequest", "output": "GroupPlan", "retry": "read" },
    moveLeader: { "path": "GroupService/MoveLeader", "input": "MoveLeaderRequest", "output": "GroupPlan", "retry": "once" },
    replaceReplica: { "path": "GroupService/ReplaceReplica", "input": "ReplaceReplicaRequest", "output": "GroupPlan", "retry": "once" },
    cancelReplacement: { "path": "GroupService/CancelReplacement", "input": "CancelReplacementRequest", "output": "GroupPlan", "retry": "once" },
    setReconciliation: { "path": "GroupService/SetReconciliation", "input": "SetReconciliationRequest", "output": "SetReconciliationResponse", "retry": "once" },
    addGroups: { "path": "GroupService/AddGroups", "input": "AddGroupsRequest", "output": "AddGroupsResponse", "retry": "once" },
    settlePlacement: { "path": "GroupService/SettlePlacement", "input": "SettlePlacementRequest", "output": "SettlePlacementResponse", "retry": "once" },
    recoverGroup: { "path": "GroupService/RecoverGroup", "input": "RecoverGroupRequest", "output": "RecoverGroupResponse", "retry": "once" },
    listRecoveredFiles: { "path": "GroupService/ListRecoveredFiles", "input": "ListRecoveredFilesRequest", "output": "ListRecoveredFilesResponse", "retry": "read" },
    purgeGroup: { "path": "GroupService/PurgeGroup", "input": "PurgeGroupRequest", "output": "PurgeGroupResponse", "retry": "once" },
    listPurges: { "path": "GroupService/ListPurges", "input": "ListPurgesRequest", "output": "ListPurgesResponse", "retry": "read" },
    moveRoom: { "path": "GroupService/MoveRoom", "input": "MoveRoomRequest", "output": "RoomMove", "retry": "once" },
    getRoomPlacement: { "path": "GroupService/GetRoomPlacement", "input": "GetRoomPlacementRequest", "output": "RoomPlacement", "retry": "read" },
    getRoomAdvice: { "path": "GroupService/GetRoomAdvice", "input": "GetRoomAdviceRequest", "output": "RoomAdvice", "retry": "read" },
    getRoomPath: { "path": "GroupService/GetRoomPath", "input": "GetRoomPathRequest", "output": "RoomPath", "retry": "read" }
  },
  costs: {
    listCosts: { "path": "CostService/ListCosts", "input": "ListCostsRequest", "output": "ListCostsResponse", "retry": "read" },
    iterCosts: { "path": "CostService/ListCosts", "input": "ListCostsRequest", "output": "ListCostsResponse", "retry": "read", "paging": { "items": "costs", "token": "pageToken", "next": "nextPageToken" } }
  },
  deletions: {
    listAppDeletions: { "path": "DeletionService/ListAppDeletions", "input": "ListAppDeletionsRequest", "output": "ListAppDeletionsResponse", "retry": "read" }
  },
  files: {
    listUnusedFiles: { "path": "FileService/ListUnusedFiles", "input": "ListUnusedFilesRequest", "output": "ListUnusedFilesResponse", "retry": "read" },
    iterUnusedFiles: { "path": "FileService/ListUnusedFiles", "input": "ListUnusedFilesRequest", "output": "ListUnusedFilesResponse", "retry": "read", "paging": { "items": "files", "token": "pageToken", "next": "nextPageToken" } },
    deleteUnusedFile: { "path": "FileService/DeleteUnusedFile", "input": "DeleteUnusedFileRequest", "output": "DeleteUnusedFileResponse", "retry": "once" }
  },
  forecast: {
    getForecast: { "path": "ForecastService/GetForecast", "input": "GetForecastRequest", "output": "Forecast", "retry": "read" }
  },
  functions: {
    listFunctions: { "path": "FunctionService/ListFunctions", "input": "ListFunctionsRequest", "output": "ListFunctionsResponse", "retry": "read" },
    iterFunctions: { "path": "FunctionService/ListFunctions", "input": "ListFunctionsRequest", "output": "ListFunctionsResponse", "retry": "read", "paging": { "items": "functions", "token": "pageToken", "next": "nextPageToken" } },
    getFunction: { "path": "FunctionService/GetFunction", "input": "GetFunctionRequest", "output": "Function", "retry": "read" },
    uploadFunction: { "path": "FunctionService/UploadFunction", "input": "UploadFunctionRequest", "output": "UploadFunctionResponse", "retry": "once" },
    deployFunction: { "path": "FunctionService/DeployFunction", "input": "DeployFunctionRequest", "output": "DeployFunctionResponse", "retry": "once" },
    rollbackFunction: { "path": "FunctionService/RollbackFunction", "input": "RollbackFunctionRequest", "output": "Function", "retry": "once" },
    deleteFunction: { "path": "FunctionService/DeleteFunction", "input": "DeleteFunctionRequest", "output": "Function", "retry": "once" },
    setFunctionSecret: { "path": "FunctionService/SetFunctionSecret", "input": "SetFunctionSecretRequest", "output": "Function", "retry": "once" },
    deleteFunctionSecret: { "path": "FunctionService/DeleteFunctionSecret", "input": "DeleteFunctionSecretRequest", "output": "Function", "retry": "once" },
    callFunction: { "path": "FunctionService/CallFunction", "input": "CallFunctionRequest", "output": "CallFunctionResponse", "retry": "keyed" },
    listFunctionLogs: { "path": "FunctionService/ListFunctionLogs", "input": "ListFunctionLogsRequest", "output": "ListFunctionLogsResponse", "retry": "read" },
    iterFunctionLogs: { "path": "FunctionService/ListFunctionLogs", "input": "ListFunctionLogsRequest", "output": "ListFunctionLogsResponse", "retry": "read", "paging": { "items": "entries", "token": "cursor", "next": "cursor" } },
    listFunctionFailures: { "path": "FunctionService/ListFunctionFailures", "input": "ListFunctionFailuresRequest", "output": "ListFunctionFailuresResponse", "retry": "read" },
    iterFunctionFailures: { "path": "FunctionService/ListFunctionFailures", "input": "ListFunctionFailuresRequest", "output": "ListFunctionFailuresResponse", "retry": "read", "paging": { "items": "failures", "token": "pageToken", "next": "nextPageToken" } },
    replayFunctionFailures: { "path": "FunctionService/ReplayFunctionFailures", "input": "ReplayFunctionFailuresRequest", "output": "ReplayFunctionFailuresResponse", "retry": "once" }
  },
  health: {
    listFindings: { "path": "HealthService/ListFindings", "input": "ListFindingsRequest", "output": "ListFindingsResponse", "retry": "read" }
  },
  homes: {
    getUserHome: { "path": "HomeService/GetUserHome", "input": "GetUserHomeRequest", "output": "UserHome", "retry": "read" },
    setUserHomes: { "path": "HomeService/SetUserHomes", "input": "SetUserHomesRequest", "output": "SetUserHomesResponse", "retry": "once" }
  },
  members: {
    setMemberMetadata: { "path": "MemberService/SetMemberMetadata", "input": "SetMemberMetadataRequest", "output": "Ack", "retry": "keyed" }
  },
  moderations: {
    suspendUser: { "path": "ModerationService/SuspendUser", "input": "SuspendUserRequest", "output": "Suspension", "retry": "once" },
    getSuspensions: { "path": "ModerationService/GetSuspensions", "input": "GetSuspensionsRequest", "output": "GetSuspensionsResponse", "retry": "read" },
    listAuditEntries: { "path": "ModerationService/ListAuditEntries", "input": "ListAuditEntriesRequest", "output": "ListAuditEntriesResponse", "retry": "read" },
    iterAuditEntries: { "path": "ModerationService/ListAuditEntries", "input": "ListAuditEntriesRequest", "output": "ListAuditEntriesResponse", "retry": "read", "paging": { "items": "entries", "token": "pageToken", "next": "nextPageToken" } }
  },
  profiles: {
    getProfile: { "path": "ProfileService/GetProfile", "input": "GetProfileRequest", "output": "Profile", "retry": "read" },
    getProfiles: { "path": "ProfileService/GetProfiles", "input": "GetProfilesRequest", "output": "GetProfilesResponse", "retry": "read" },
    updateProfile: { "path": "ProfileService/UpdateProfile", "input": "UpdateProfileRequest", "output": "Profile", "retry": "once" },
    setAvatar: { "path": "ProfileService/SetAvatar", "input": "SetAvatarRequest", "output": "Profile", "retry": "once" },
    listUsers: { "path": "ProfileService/ListUsers", "input": "ListUsersRequest", "output": "ListUsersResponse", "retry": "read" },
    iterUsers: { "path": "ProfileService/ListUsers", "input": "ListUsersRequest", "output": "ListUsersResponse", "retry": "read", "paging": { "items": "users", "token": "pageToken", "next": "nextPageToken" } }
  },
  push: {
    getPushConfig: { "path": "PushService/GetPushConfig", "input": "GetPushConfigRequest", "output": "PushConfig", "retry": "read" },
    configurePush: { "path": "PushService/ConfigurePush", "input": "ConfigurePushRequest", "output": "PushConfig", "retry": "once" },
    getPushKey: { "path": "PushService/GetPushKey", "input": "GetPushKeyRequest", "output": "PushKey", "retry": "read" },
    registerPushDevice: { "path": "PushService/RegisterPushDevice", "input": "RegisterPushDeviceRequest", "output": "PushDevice", "retry": "repeatable" },
    unregisterPushDevice: { "path": "PushService/UnregisterPushDevice", "input": "UnregisterPushDeviceRequest", "output": "UnregisterPushDeviceResponse", "retry": "repeatable" },
    listPushDevices: { "path": "PushService/ListPushDevices", "input": "ListPushDevicesRequest", "output": "ListPushDevicesResponse", "retry": "read" },
    testPush: { "path": "PushService/TestPush", "input": "TestPushRequest", "output": "TestPushResponse", "retry": "once" }
  },
  notifications: {
    getPushPreferences: { "path": "NotificationService/GetPushPreferences", "input": "GetPushPreferencesRequest", "output": "PushPreferences", "retry": "read" },
    setPushPreferences: { "path": "NotificationService/SetPushPreferences", "input": "SetPushPreferencesRequest", "output": "PushPreferences", "retry": "repeatable" },
    listPushResults: { "path": "NotificationService/ListPushResults", "input": "ListPushResultsRequest", "output": "ListPushResultsResponse", "retry": "read" }
  },
  search: {
    searchMessages: { "path": "SearchService/SearchMessages", "input": "SearchMessagesRequest", "output": "SearchMessagesResponse", "retry": "read" },
    iterSearchMessages: { "path": "SearchService/SearchMessages", "input": "SearchMessagesRequest", "output": "SearchMessagesResponse", "retry": "read", "paging": { "items": "hits", "token": "pageToken", "next": "nextPageToken" } }
  },
  secrets: {
    getClusterSecret: { "path": "SecretService/GetClusterSecret", "input": "GetClusterSecretRequest", "output": "ClusterSecret", "retry": "read" },
    rotateClusterSecret: { "path": "SecretService/RotateClusterSecret", "input": "RotateClusterSecretRequest", "output": "ClusterSecret", "retry": "once" }
  },
  signIns: {
    createInvitation: { "path": "SignInService/CreateInvitation", "input": "CreateInvitationRequest", "output": "Invitation", "retry": "once" },
    listSignIns: { "path": "SignInService/ListSignIns", "input": "ListSignInsRequest", "output": "ListSignInsResponse", "retry": "read" },
    endSignIn: { "path": "SignInService/EndSignIn", "input": "EndSignInRequest", "output": "EndSignInResponse", "retry": "once" }
  },
  signInStates: {
    getSignInStates: { "path": "SignInStateService/GetSignInStates", "input": "GetSignInStatesRequest", "output": "GetSignInStatesResponse", "retry": "read" }
  },
  sites: {
    listSites: { "path": "SiteService/ListSites", "input": "ListSitesRequest", "output": "ListSitesResponse", "retry": "read" },
    addSite: { "path": "SiteService/AddSite", "input": "AddSiteRequest", "output": "AddSiteResponse", "retry": "once" },
    removeSite: { "path": "SiteService/RemoveSite", "input": "RemoveSiteRequest", "output": "RemoveSiteResponse", "retry": "once" },
    recoverSite: { "path": "SiteService/RecoverSite", "input": "RecoverSiteRequest", "output": "RecoverSiteResponse", "retry": "once" }
  },
  tenants: {
    listIssuers: { "path": "TenantService/ListIssuers", "input": "ListIssuersRequest", "output": "ListIssuersResponse", "retry": "read" },
    setIssuer: { "path": "TenantService/SetIssuer", "input": "SetIssuerRequest", "output": "ListIssuersResponse", "retry": "once" },
    deleteIssuer: { "path": "TenantService/DeleteIssuer", "input": "DeleteIssuerRequest", "output": "ListIssuersResponse", "retry": "once" },
    listErasures: { "path": "TenantService/ListErasures", "input": "ListErasuresRequest", "output": "ListErasuresResponse", "retry": "read" },
    iterErasures: { "path": "TenantService/ListErasures", "input": "ListErasuresRequest", "output": "ListErasuresResponse", "retry": "read", "paging": { "items": "erasures", "token": "pageToken", "next": "nextPageToken" } },
    reencryptRooms: { "path": "TenantService/ReencryptRooms", "input": "ReencryptRoomsRequest", "output": "ReencryptRoomsResponse", "retry": "once" }
  },
  threads: {
    listThreads: { "path": "ThreadService/ListThreads", "input": "ListThreadsRequest", "output": "ListThreadsResponse", "retry": "read" },
    iterThreads: { "path": "ThreadService/ListThreads", "input": "ListThreadsRequest", "output": "ListThreadsResponse", "retry": "read", "paging": { "items": "threads", "token": "pageToken", "next": "nextPageToken" } },
    getThread: { "path": "ThreadService/GetThread", "input": "GetThreadRequest", "output": "Thread", "retry": "read" },
    followThread: { "path": "ThreadService/FollowThread", "input": "FollowThreadRequest", "output": "Ack", "retry": "keyed" },
    unfollowThread: { "path": "ThreadService/UnfollowThread", "input": "UnfollowThreadRequest", "output": "Ack", "retry": "keyed" },
    markThreadRead: { "path": "ThreadService/MarkThreadRead", "input": "MarkThreadReadRequest", "output": "Ack", "retry": "once" }
  }
};

// src/server/errors.ts
import { StarlingError } from "./starling.js";
var APIError = class extends StarlingError {
  /** The call's idempotency key, or ''. If the outcome is `unknown`, repeat the call with it as `clientMsgId`. */
  clientMsgId = "";
};
var connectCodes = {
  invalid_argument: "bad_request",
  unauthenticated: "unauthenticated",
  permission_denied: "forbidden",
  not_found: "not_found",
  unimplemented: "unsupported",
  resource_exhausted: "too_large"
};
var statusCodes = {
  400: "bad_request",
  401: "unauthenticated",
  403: "forbidden",
  404: "unsupported",
  408: "unavailable",
  413: "too_large",
  429: "rate_limited",
  500: "internal"
};
function errorOf(json) {
  return new APIError(json.code, json.message ?? "", { ...json, limit: Number(json.limit ?? 0) });
}
function responseError(path, { status, headers }, body) {
  let code = statusCodes[status] ?? (status >= 500 ? "unavailable" : "protocol_error");
  let message = `${path} returned HTTP ${status}`;
  try {
    const json = JSON.parse(body);
    const detail = json.details?.find(({ type }) => type === "starling.api.v1.Error")?.debug;
    if (detail) return errorOf(detail);
    code = connectCodes[json.code] ?? code;
    message = json.message ?? message;
  } catch {
  }
  return new APIError(code, message, { retryable: code === "unavailable" || code === "rate_limited", retryAfterMs: Number(headers.get("retry-after")) * 1e3 || 0 });
}
function networkError(origin, cause) {
  const inner = cause?.cause ?? cause ?? {};
  const code = String(inner.code ?? "");
  const untrusted = /CERT|UNABLE_TO_VERIFY/.test(code);
  const message = `the request to ${origin} failed: ${inner.message || code || cause}${untrusted ? "; for a private CA, set NODE_EXTRA_CA_CERTS" : ""}`;
  const sent = !untrusted && !["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"].includes(code);
  return { error: new APIError("unavailable", message, { retryable: true, cause }), sent, untrusted };
}

// src/server/attempts.ts
var maxRetryAfterMs = 1e4;
var certainCodes = ["bad_request", "too_large", "conflict", "exists"];
var Attempts = class {
  constructor(method, request, policy) {
    this.method = method;
    this.policy = policy;
    this.origin = policy.current;
    const given = request.clientMsgId || request.message?.clientMsgId;
    this.generatedKey = method.retry === "keyed" && !given ? crypto.randomUUID() : "";
    this.#key = given || this.generatedKey;
    const hasOffsets = (!request.text || request.offset !== void 0) && (!request.reasoning || request.reasoningOffset !== void 0);
    this.#repeatable = method.retry !== "once" || method.input === "AppendStreamRequest" && hasOffsets;
  }
  method;
  policy;
  origin;
  /** The idempotency key for the header, if the call takes one and the request has none. */
  generatedKey;
  #key;
  #repeatable;
  #failures = 0;
  #maybeApplied = false;
  progressed() {
    this.#failures = 0;
  }
  /** Returns the milliseconds to wait before the next attempt, or throws the call's error. */
  delay(failure) {
    const { origins, maxRetries, renewsToken } = this.policy;
    const { error, sent, untrusted } = failure instanceof APIError ? { error: failure, sent: true, untrusted: false } : networkError(this.origin, failure);
    const unknown = error.unknown && sent;
    if (error.unknown || error.code === "overloaded") this.policy.current = origins[(origins.indexOf(this.origin) + 1) % origins.length];
    const futile = untrusted && origins.length === 1 || error.code === "token_expired" && !renewsToken || error.retryAfterMs > maxRetryAfterMs;
    if (!error.retryable || futile || ++this.#failures > maxRetries || unknown && !this.#repeatable) throw this.final(error);
    this.#maybeApplied ||= unknown && this.method.retry !== "read";
    this.origin = this.policy.current;
    return Math.max(error.retryAfterMs, Math.min(5e3, 100 * 2 ** this.#failures) * (1 + Math.random()) / 2);
  }
  /** Returns the error with which the call ends. */
  final(error) {
    const misleading = this.#maybeApplied && !error.unknown && !certainCodes.includes(error.code);
    const result = misleading ? new APIError("unavailable", `outcome unknown: an earlier attempt may have succeeded, and the retry failed: ${error.message}`, { cause: error }) : error;
    result.clientMsgId = this.#key;
    return result;
  }
};

// src/server/body.ts
async function* chunksOf(body) {
  if (!body) return;
  const reader = body.getReader();
  try {
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) yield chunk.value;
  } finally {
    reader.cancel().catch(() => {
    });
  }
}
async function readBody(body, limit) {
  const chunks = [];
  let size = 0;
  for await (const chunk of chunksOf(body)) {
    size += chunk.length;
    if (size > limit) return void 0;
    chunks.push(chunk);
  }
  return concat(chunks);
}
function concat(chunks) {
  const all = new Uint8Array(chunks.reduce((size, chunk) => size + chunk.length, 0));
  let offset = 0;
  for (const chunk of chunks) {
    all.set(chunk, offset);
    offset += chunk.length;
  }
  return all;
}

// src/server/json.ts
var isObject = (value) => Object.prototype.toString.call(value) === "[object Object]";
var mapValues = (object, convert) => Object.fromEntries(Object.entries(object).map(([key, value]) => [key, convert(value, key)]));
function invalid(path, wanted) {
  throw new APIError("bad_request", `invalid ${path}: must be ${wanted}`);
}
function encode(type, message, path = "request") {
  const fields = messages[type];
  const object = type === "Mentions" && Array.isArray(message) ? { users: message } : message;
  if (!isObject(object)) invalid(path, type === "Mentions" ? "an array of user IDs, or an object" : "an object");
  return mapValues(object, (value, name) => {
    if (!Object.hasOwn(fields, name)) throw new APIError("bad_request", `unknown field ${path}.${name}: ${type} has ${Object.keys(fields).join(", ") || "no fields"}`);
    return value === void 0 || value === null ? void 0 : encodeField(fields[name], value, `${path}.${name}`);
  });
}
function encodeField([type, shape], value, path) {
  if (shape === "list") return Array.isArray(value) ? value.map((item, i) => encodeField([type], item, `${path}[${i}]`)) : invalid(path, "an array");
  if (shape === "map") return isObject(value) ? mapValues(value, (item, key) => item === void 0 ? item : encodeField([type], item, `${path}.${key}`)) : invalid(path, "an object");
  switch (type) {
    // Nodes refuse half of a surrogate pair, which slice() can leave behind.
    case "string":
      return typeof value === "string" ? value.replace(/\p{Surrogate}/gu, "\uFFFD") : invalid(path, "a string");
    case "boolean":
      return typeof value === "boolean" ? value : invalid(path, "a boolean");
    case "number":
      return Number.isFinite(value) ? value : invalid(path, "a finite number");
    case "Date":
      return value instanceof Date && value.toJSON() || invalid(path, "a valid Date");
    case "Uint8Array":
      return value instanceof Uint8Array ? toBase64(value) : invalid(path, "a Uint8Array");
    case "JsonObject":
      return isObject(value) ? value : invalid(path, "an object");
  }
  if (!enums[type]) return encode(type, value, path);
  const [prefix, values] = enums[type];
  return typeof value === "string" && values.includes(value) ? prefix + value.toUpperCase() : invalid(path, `one of ${values.slice(1).join(", ")}`);
}
function decode(type, json) {
  if (!isObject(json)) throw new TypeError(`${type} is not an object`);
  const present = Object.entries(messages[type]).filter(([name, [, shape]]) => shape !== "optional" || name in json);
  return Object.fromEntries(present.map(([name, field]) => [name, decodeField(field, json[name])]));
}
function decodeField([type, shape], value) {
  if (shape === "list") return (value ?? []).map((item) => decodeField([type], item));
  if (shape === "map") return mapValues(value ?? {}, (item) => decodeField([type], item));
  switch (type) {
    case "string":
      return value ?? "";
    case "boolean":
      return value ?? false;
    case "number":
      return Number(value ?? 0);
    case "Date":
      return new Date(value);
    case "Uint8Array":
      return fromBase64(value ?? "");
    case "JsonObject":
      return value;
  }
  if (!enums[type]) return decode(type, value);
  return typeof value === "string" ? value.slice(enums[type][0].length).toLowerCase() : "unspecified";
}

// src/server/transport.ts
var maxResponseBytes = 64 << 20;
var streamIdleMs = 45e3;
var Deadline = class {
  constructor(parent, ms) {
    this.parent = parent;
    parent?.throwIfAborted();
    parent?.addEventListener("abort", this.#abort);
    this.extend(ms);
  }
  parent;
  #controller = new AbortController();
  signal = this.#controller.signal;
  #abort = () => this.#controller.abort(this.parent?.reason);
  #timer;
  extend(ms) {
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#controller.abort(new Error(`no response within ${ms} ms`)), ms);
  }
  expired() {
    return new Promise((resolve) => this.signal.addEventListener("abort", () => resolve()));
  }
  clear() {
    clearTimeout(this.#timer);
    this.parent?.removeEventListener("abort", this.#abort);
  }
};
async function backOff(attempts, failure, signal) {
  signal?.throwIfAborted();
  const pause = new Deadline(signal, attempts.delay(failure));
  await pause.expired();
  pause.clear();
}
var tooLarge = () => new APIError("too_large", `the response exceeds the limit of ${maxResponseBytes} bytes`, { limit: maxResponseBytes });
async function textOf(response) {
  const bytes = await readBody(response.body, maxResponseBytes);
  if (!bytes) throw tooLarge();
  return new TextDecoder().decode(bytes);
}
function parse(method, text) {
  try {
    return decode(method.output, JSON.parse(text));
  } catch (cause) {
    throw new APIError("protocol_error", `cannot decode the response of ${method.path}: is this the address of a node?`, { cause });
  }
}
async function* eventsOf(response, deadline) {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of chunksOf(response.body)) {
    deadline.extend(streamIdleMs);
    const events = (rest + decoder.decode(chunk, { stream: true })).split("\n\n");
    rest = events.pop();
    if (rest.length > maxResponseBytes) throw tooLarge();
    for (const event of events) {
      const field = (prefix) => event.split("\n").find((line) => line.startsWith(prefix))?.slice(prefix.length) ?? "";
      if (field("event: ") === "error") throw errorOf(JSON.parse(field("data: ")));
      if (["delta", "end"].includes(field("event: "))) yield field("data: ");
    }
  }
}
var Transport = class {
  constructor(policy, token, timeoutMs, send) {
    this.policy = policy;
    this.token = token;
    this.timeoutMs = timeoutMs;
    this.send = send;
  }
  policy;
  token;
  timeoutMs;
  send;
  async call(method, input, { signal }) {
    const request = encode(method.input, input);
    const body = JSON.stringify(request);
    const attempts = new Attempts(method, request, this.policy);
    for (; ; ) {
      const deadline = new Deadline(signal, this.timeoutMs);
      try {
        return parse(method, await textOf(await this.#post(attempts, body, deadline)));
      } catch (failure) {
        await backOff(attempts, failure, signal);
      } finally {
        deadline.clear();
      }
    }
  }
  async *items(method, input, options) {
    const { items, token, next } = method.paging;
    const later = Object.fromEntries(Object.entries(input).filter(([name]) => !name.startsWith("around")));
    let incomplete = false;
    for (let request = input; ; ) {
      const page = await this.call(method, request, options);
      incomplete ||= [page.incomplete, page.unreachable, page.roomsLimited].some((flag) => Array.isArray(flag) ? flag.length > 0 : flag);
      const list = page[items];
      yield* next === "olderPageToken" ? list.reverse() : list;
      if (!page[next] || page.more === false) break;
      request = { ...later, [token]: page[next] };
    }
    if (incomplete) throw new APIError("unavailable", `the list of ${items} is incomplete: not all rooms were read`);
  }
  async *readStream(method, input, { signal }) {
    const request = encode(method.input, input);
    const attempts = new Attempts(method, request, this.policy);
    const bytes = (text) => new TextEncoder().encode(text).length;
    for (; ; ) {
      const deadline = new Deadline(signal, streamIdleMs);
      try {
        for await (const data of eventsOf(await this.#post(attempts, JSON.stringify(request), deadline), deadline)) {
          const update = parse(method, data);
          request.attempt = update.attempt;
          request.offset = update.offset + bytes(update.text);
          request.reasoningOffset = update.reasoningOffset + bytes(update.reasoning);
          if (update.text || update.reasoning) attempts.progressed();
          yield update;
          if (update.message) return;
        }
        throw new Error("the response ended before the message did");
      } catch (failure) {
        await backOff(attempts, failure, signal);
      } finally {
        deadline.clear();
      }
    }
  }
  async #post({ origin, method, generatedKey }, body, deadline) {
    const headers = { Authorization: `Bearer ${await this.#bearer(deadline)}`, "Content-Type": "application/json", ...generatedKey && { "Idempotency-Key": generatedKey } };
    const response = await this.send(`${origin}/starling.api.v1.${method.path}`, { method: "POST", headers, body, signal: deadline.signal, redirect: "manual" });
    if (response.status !== 200) throw responseError(method.path, response, await textOf(response));
    return response;
  }
  /** Validates the token, because the error of `fetch` for an invalid header would quote it. */
  async #bearer(deadline) {
    let token;
    try {
      token = await Promise.race([this.token(), deadline.expired()]);
      deadline.signal.throwIfAborted();
    } catch (cause) {
      throw new APIError("unauthenticated", "the token function failed or timed out", { cause });
    }
    if (typeof token !== "string" || !/^[!-~]+$/.test(token.trim())) throw new APIError("unauthenticated", "invalid token: it is empty or has characters that a JWT cannot have");
    return token.trim();
  }
};

// src/server/client.ts
var ServerAPI = class extends Services {
  /** Makes no request, and throws a `TypeError` if an option is invalid. */
  constructor(options) {
    super();
    const transport = transportOf(options);
    const bind = (method) => (request = {}, call = {}) => {
      if (method.streaming) return transport.readStream(method, request, call);
      return method.paging ? transport.items(method, request, call) : transport.call(method, request, call);
    };
    for (const [service, methods] of Object.entries(services)) {
      Object.assign(this, { [service]: Object.fromEntries(Object.entries(methods).map(([name, method]) => [name, bind(method)])) });
    }
  }
};
function transportOf({ servers, token, timeoutMs = 15e3, maxRetries = 4, fetch: send }) {
  const origins = [...new Set([servers ?? []].flat().map(originOf))];
  if (!origins[0]) throw new TypeError("servers is empty: list at least one address");
  if (!token) throw new TypeError("token is missing: pass an AppKey, a token or a function");
  if (!(timeoutMs > 0 && timeoutMs < 2 ** 31)) throw new TypeError(`invalid timeoutMs ${timeoutMs}: must be positive and below 2^31`);
  if (!(maxRetries >= 0)) throw new TypeError(`invalid maxRetries ${maxRetries}: must not be negative`);
  const getToken = () => typeof token === "string" ? token : typeof token === "function" ? token() : token.backendToken();
  const policy = { origins, current: origins[0], maxRetries, renewsToken: typeof token !== "string" };
  return new Transport(policy, getToken, timeoutMs, (url, init) => (send ?? fetch)(url, init));
}
function originOf(server, index) {
  try {
    const url = new URL(server.includes("://") ? server.replace(/^ws/, "http") : `https://${server}`);
    if (/^https?:$/.test(url.protocol) && url.href === `${url.origin}/`) return url.origin;
  } catch {
  }
  const name = /[@?]/.test(server) ? `at index ${index}` : JSON.stringify(server);
  throw new TypeError(`invalid server ${name}: must be host:port, or a URL without credentials, a path or a query`);
}

// src/server/tokens.ts
var utf8 = (text) => new TextEncoder().encode(text);
var base64url = (bytes) => toBase64(bytes).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
var AppKey = class _AppKey {
  /** The ID of the app that the key belongs to. Its tokens are valid only there. */
  app;
  /** Names the key among the app's keys. It is no secret: each token has it in its header. */
  keyId;
  #secret;
  #key;
  /** Takes the secret as `edge-node apps keys create` prints it. Do not decode it. */
  constructor({ app, keyId, secret }) {
    for (const [name, value] of Object.entries({ app, keyId, secret })) {
      if (typeof value !== "string" || !value) throw new TypeError(`invalid ${name} of the key: must be a string that is not empty`);
    }
    this.app = app;
    this.keyId = keyId;
    this.#secret = secret;
  }
  /** Reads `CHAT_APP`, `CHAT_KEY_ID` and `CHAT_KEY_SECRET`, which `edge-node setup` writes to `app.env`. The default is `process.env`. */
  static fromEnv(env = globalThis.process?.env ?? {}) {
    const values = env;
    const missing = ["CHAT_APP", "CHAT_KEY_ID", "CHAT_KEY_SECRET"].filter((name) => !values[name]);
    if (missing.length > 0) throw new TypeError(`missing environment variables: ${missing.join(", ")}`);
    return new _AppKey({ app: values.CHAT_APP, keyId: values.CHAT_KEY_ID, secret: values.CHAT_KEY_SECRET });
  }
  /** Mints a token for a user. */
  async token(user, { ttlSeconds, name, picture, home, rooms, bot, ...unknown } = {}) {
    if (Object.keys(unknown).length > 0) throw new TypeError(`unknown options ${Object.keys(unknown).join(", ")}: a token takes ttlSeconds, name, picture, home, rooms and bot`);
    if (rooms && (Object.keys(rooms).length === 0 || !Object.values(rooms).every(Array.isArray))) {
      throw new TypeError("invalid rooms: must map at least one room to an array of scopes; omit it to allow all rooms");
    }
    return this.#sign(user, { name: name ?? void 0, picture: picture ?? void 0, home, rooms, starling_bot: bot === true || void 0 }, ttlSeconds);
  }
  /** Mints a token that can act as any user. Never give it to a client. */
  backendToken(user = "backend", { ttlSeconds } = {}) {
    return this.#sign(user, { act_as: "*" }, ttlSeconds);
  }
  async #sign(user, claims, ttlSeconds = 3600) {
    if (typeof user !== "string" || !user) throw new TypeError(`invalid user ${JSON.stringify(user)}: must be a string that is not empty`);
    if (!Number.isFinite(ttlSeconds) || ttlSeconds < 1) throw new TypeError(`invalid ttlSeconds ${ttlSeconds}: must be at least 1`);
    const iat = Math.floor(Date.now() / 1e3);
    const parts = [{ alg: "HS256", typ: "JWT", kid: this.keyId }, { app: this.app, sub: user, iat, exp: iat + Math.floor(ttlSeconds), ...claims }];
    const signed = parts.map((part) => base64url(utf8(JSON.stringify(part)))).join(".");
    this.#key ??= await crypto.subtle.importKey("raw", utf8(this.#secret), { name: "HMAC", hash: "SHA-256" }, false, ["sign"]);
    return `${signed}.${base64url(new Uint8Array(await crypto.subtle.sign("HMAC", this.#key, utf8(signed))))}`;
  }
};

// src/server/webhooks.ts
var webhooks_exports = {};
__export(webhooks_exports, {
  VerificationError: () => VerificationError,
  accept: () => accept,
  isAfter: () => isAfter,
  reject: () => reject,
  rewrite: () => rewrite,
  verify: () => verify
});
import { StarlingError as StarlingError2 } from "./starling.js";
var maxWebhookBytes = 32 << 20;
var maxSignatures = 4;
var VerificationError = class extends StarlingError2 {
};
function isAfter(position, last) {
  return !last || (position[0] - last[0] || position[1] - last[1] || position[2] - last[2]) > 0;
}
async function verify(request, secret, { toleranceSeconds = 300 } = {}) {
  const key = await keyOf(secret);
  const [id, timestamp, signatures] = [header(request, "webhook-id"), header(request, "webhook-timestamp"), header(request, "webhook-signature")];
  const skew = Math.abs(Date.now() / 1e3 - Number(timestamp));
  if (!(skew <= toleranceSeconds)) throw new VerificationError("unauthenticated", `the timestamp is invalid, or off by more than ${toleranceSeconds} s`);
  const body = await bodyOf(request);
  const signed = concat([new TextEncoder().encode(`${id}.${timestamp}.`), body]);
  for (const signature of signatures.split(" ").filter((text) => /^v1,[A-Za-z0-9+/]{43}=$/.test(text)).slice(0, maxSignatures)) {
    if (await crypto.subtle.verify("HMAC", key, fromBase64(signature.slice(3)), signed)) return eventsOf2(body);
  }
  throw new VerificationError("unauthenticated", "invalid signature: check the secret, and pass the raw body");
}
var accept = () => ({ action: "accept" });
var reject = (reason) => ({ action: "reject", reason });
var rewrite = (content) => ({ action: "rewrite", content });
function keyOf(secret) {
  const text = typeof secret === "string" ? secret.trim().replace(/^whsec_/, "") : "";
  if (!/^[A-Za-z0-9+/]+={0,2}$/.test(text) || text.length % 4 !== 0) throw new TypeError("invalid webhook secret: must be whsec_ followed by base64");
  return crypto.subtle.importKey("raw", fromBase64(text), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
}
function header({ headers }, name) {
  const value = typeof headers.get === "function" ? headers.get(name) : Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1];
  if (!value) throw new VerificationError("unauthenticated", `missing header ${name}`);
  return [value].flat().join(" ");
}
async function bodyOf(request) {
  if (typeof request.body === "string") return new TextEncoder().encode(request.body);
  if (ArrayBuffer.isView(request.body)) return request.body;
  if (!("bodyUsed" in request) || request.bodyUsed) throw new TypeError("invalid body: pass an unread Request, or the raw body as a string or bytes");
  const body = await readBody(request.body, maxWebhookBytes);
  if (!body) throw new VerificationError("too_large", `the request exceeds the limit of ${maxWebhookBytes} bytes`, { limit: maxWebhookBytes });
  return body;
}
function eventsOf2(body) {
  try {
    return [JSON.parse(new TextDecoder().decode(body))].flat().map(({ id, type: name, time, data }) => {
      const [, beforeSend, kind] = /^im\.starling\.(before_send\.)?(.+)$/.exec(name);
      const { app, room = "", seq = 0, epoch = 0, user = "", content = "", type = "", client_msg_id: clientMsgId = "", detail = {} } = data;
      const position = [epoch, data.ts_ms ?? 0, seq];
      return { id, position, kind, beforeSend: Boolean(beforeSend), time: new Date(time), app, room, seq, epoch, user, content, type, clientMsgId, detail, data };
    });
  } catch (cause) {
    throw new VerificationError("bad_request", "the signed request is not a Starling event", { cause });
  }
}

// src/server.ts
import { StarlingError as StarlingError3 } from "./starling.js";
export {
  APIError,
  AppKey,
  ServerAPI,
  StarlingError3 as StarlingError,
  certifyDevice,
  generateCertificationKey,
  webhooks_exports as webhooks
};
