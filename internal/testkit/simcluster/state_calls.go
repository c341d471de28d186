package simcluster

import (
	"regexp"
	"testing"
)

// CallKind says what a method of the server API means for a StateWorld.
type CallKind int

const (
	ReadsApp      CallKind = iota + 1 // returns an app's stored state, which a restore brings back
	ReadsRuntime                      // returns the state of the cluster, or measurements
	FillsContent                      // stores what a user wrote: fill must put a marker into each of its text fields
	fills                             // stores other state of an app: fill must call it
	storesNothing                     // adds no kind of state to an app
)

// APICall classifies a method. reads are the requests of StateWorld.ReadAll.
type APICall struct {
	Kind  CallKind
	reads []string
}

// Reads returns the requests with which a world reads through the method.
func (c APICall) Reads(w *StateWorld) (requests []string) {
	for _, request := range c.reads {
		requests = append(requests, w.expand(request))
	}
	return requests
}

func (k CallKind) with(reads ...string) APICall { return APICall{k, reads} }

// APICalls has an entry for each method of the server API.
var APICalls = map[string]APICall{
	"CallFunction":          ReadsApp.with(`{"name":"notes","room":"team"}`),
	"ExportUser":            ReadsApp.with(`{"user":"mira"}`, `{"user":"odo"}`, `{"user":"clerk"}`),
	"GetApp":                ReadsApp.with(`{"app":"demo"}`),
	"GetBot":                ReadsApp.with(`{"name":"clerk"}`),
	"GetEmbeddingModel":     ReadsApp.with(`{}`),
	"GetFile":               ReadsApp.with(`{"room":"team","fileId":"<file>"}`),
	"GetFunction":           ReadsApp.with(`{"name":"notes"}`),
	"GetMessage":            ReadsApp.with(`{"room":"team","seq":<message>}`),
	"GetPresence":           ReadsApp.with(`{"user":"mira"}`),
	"GetProfile":            ReadsApp.with(`{"user":"mira"}`, `{"user":"odo"}`),
	"GetProfiles":           ReadsApp.with(`{"users":["mira","odo"]}`),
	"GetPushConfig":         ReadsApp.with(`{}`),
	"GetPushKey":            ReadsApp.with(`{}`),
	"GetPushPreferences":    ReadsApp.with(`{"user":"mira"}`),
	"GetRoom":               ReadsApp.with(`{"room":"team"}`, `{"room":"shed"}`),
	"GetUserHome":           ReadsApp.with(`{"user":"traveler"}`),
	"GetSuspensions":        ReadsApp.with(`{"users":["troll","mira"]}`),
	"GetThread":             ReadsApp.with(`{"user":"odo","room":"team","thread":<message>}`),
	"ListApps":              ReadsApp.with(`{}`),
	"ListAuditEntries":      ReadsApp.with(`{}`),
	"ListBlocks":            ReadsApp.with(`{"user":"mira"}`),
	"ListBots":              ReadsApp.with(`{}`),
	"ListConversations":     ReadsApp.with(`{"user":"mira"}`, `{"user":"odo"}`, `{"user":"ben"}`, `{"user":"ida"}`),
	"ListDocuments":         ReadsApp.with(`{"knowledgeBase":"faq"}`),
	"ListErasures":          ReadsApp.with(`{"app":"demo"}`),
	"ListFunctionFailures":  ReadsApp.with(`{}`),
	"ListFunctions":         ReadsApp.with(`{}`),
	"ListHooks":             ReadsApp.with(`{}`),
	"ListIssuers":           ReadsApp.with(`{"app":"demo"}`),
	"ListKeys":              ReadsApp.with(`{"app":"demo"}`),
	"ListKnowledgeBases":    ReadsApp.with(`{}`),
	"ListMembers":           ReadsApp.with(`{"room":"team"}`),
	"ListMessages":          ReadsApp.with(`{"room":"team"}`, `{"room":"shed"}`, `{"room":"team","thread":<message>}`, `{"room":"dm/4/mira/odo"}`),
	"ListPushDevices":       ReadsApp.with(`{"user":"mira"}`),
	"ListReactions":         ReadsApp.with(`{"room":"team","seq":<message>}`),
	"ListReaders":           ReadsApp.with(`{"room":"team"}`),
	"ListReports":           ReadsApp.with(`{"closed":true}`),
	"ListRooms":             ReadsApp.with(`{}`),
	"ListRules":             ReadsApp.with(`{"app":"demo"}`),
	"ListScheduledMessages": ReadsApp.with(`{"user":"mira"}`),
	"ListThreads":           ReadsApp.with(`{"user":"mira"}`, `{"user":"odo"}`),
	"ListUsers":             ReadsApp.with(`{}`),
	"ListVersions":          ReadsApp.with(`{"room":"team","seq":<message>}`, `{"room":"team","seq":<answer>}`),
	"ReadStream":            ReadsApp.with(`{"room":"team","seq":<stream>}`, `{"room":"team","seq":<answer>}`),
	"SearchKnowledge":       ReadsApp.with(`{"knowledgeBase":"faq","query":"hours"}`),
	"SearchMessages":        ReadsApp.with(`{"query":"from:mira"}`, `{"query":"from:odo"}`, `{"query":"$msg.edit"}`),

	"GetDrainProgress":   ReadsRuntime.with(`{"node":"<node>"}`),
	"GetFeatureLevel":    ReadsRuntime.with(`{}`),
	"ListSignIns":        ReadsRuntime.with(`{"user":"mira"}`), // a restore ends them
	"GetSignInStates":    ReadsRuntime.with(`{"users":["mira"]}`),
	"GetForecast":        ReadsRuntime.with(`{}`),
	"GetClusterSecret":   ReadsRuntime.with(`{}`),
	"GetGossipKeys":      ReadsRuntime.with(`{}`),
	"GetGroupPlan":       ReadsRuntime.with(`{"group":1}`),
	"GetMesh":            ReadsRuntime.with(`{}`),
	"GetNode":            ReadsRuntime.with(`{"node":"<node>"}`),
	"GetRoomAdvice":      ReadsRuntime.with(`{"app":"demo","room":"team"}`),
	"GetRoomPath":        ReadsRuntime.with(`{"app":"demo","room":"team","region":"<region>"}`),
	"GetRoomPlacement":   ReadsRuntime.with(`{"app":"demo","room":"team"}`),
	"GetTrace":           ReadsRuntime.with(`{"trace":"<trace>"}`),
	"GetUsage":           ReadsRuntime.with(`{}`),
	"ListCosts":          ReadsRuntime.with(`{"prices":"egress: 0.09 per GB"}`),
	"ListAppDeletions":   ReadsRuntime.with(`{}`),
	"ListFindings":       ReadsRuntime.with(`{}`),
	"ListFunctionLogs":   ReadsRuntime.with(`{}`),
	"ListGroups":         ReadsRuntime.with(`{}`),
	"ListJoinTokens":     ReadsRuntime.with(`{}`),
	"ListLinkEvents":     ReadsRuntime.with(`{}`),
	"ListNodeChecks":     ReadsRuntime.with(`{}`),
	"ListNodes":          ReadsRuntime.with(`{}`),
	"ListPendingSends":   ReadsRuntime.with(`{}`),
	"ListPurges":         ReadsRuntime.with(`{}`),
	"ListUnusedFiles":    ReadsRuntime.with(`{"app":"demo"}`),
	"ListRecoveredFiles": ReadsRuntime.with(`{}`),
	"ListPushResults":    ReadsRuntime.with(`{"user":"mira"}`),
	"ListRoundTrips":     ReadsRuntime.with(`{"from":"<node>","to":"<region>"}`),
	"ListSites":          ReadsRuntime.with(`{}`),
	"ListTraces":         ReadsRuntime.with(`{}`),

	"AddMember":          {Kind: FillsContent},
	"AddMembers":         {Kind: FillsContent},
	"AppendStream":       {Kind: FillsContent},
	"BanMember":          {Kind: FillsContent},
	"BeginUpload":        {Kind: FillsContent},
	"BlockUser":          {Kind: FillsContent},
	"SetUserHomes":       {Kind: fills},
	"BroadcastMessage":   {Kind: FillsContent},
	"CloseReport":        {Kind: FillsContent},
	"CreateRoom":         {Kind: FillsContent},
	"EditMessage":        {Kind: FillsContent},
	"EndStream":          {Kind: FillsContent},
	"HidePresence":       {Kind: FillsContent},
	"ImportMessages":     {Kind: FillsContent},
	"InviteMember":       {Kind: FillsContent},
	"MuteMember":         {Kind: FillsContent},
	"OpenStream":         {Kind: FillsContent},
	"PinMessage":         {Kind: FillsContent},
	"ReactToMessage":     {Kind: FillsContent},
	"RecallMessage":      {Kind: FillsContent},
	"RegisterPushDevice": {Kind: FillsContent},
	"RemoveMember":       {Kind: FillsContent},
	"ReportMessage":      {Kind: FillsContent},
	"ScheduleMessage":    {Kind: FillsContent},
	"SendMessage":        {Kind: FillsContent},
	"SetAvatar":          {Kind: FillsContent},
	"SetMemberMetadata":  {Kind: FillsContent},
	"SetRole":            {Kind: FillsContent},
	"SetSetting":         {Kind: FillsContent},
	"SuspendUser":        {Kind: FillsContent},
	"UpdateConversation": {Kind: FillsContent},
	"UpdateProfile":      {Kind: FillsContent},

	"AddDocuments":       {Kind: fills},
	"ConfigurePush":      {Kind: fills},
	"CreateApp":          {Kind: fills},
	"CreateInvitation":   {Kind: fills},
	"CreateKey":          {Kind: fills},
	"DeleteKey":          {Kind: fills},
	"DeleteRoom":         {Kind: fills},
	"DeployFunction":     {Kind: fills},
	"DisconnectUser":     {Kind: fills},
	"EraseUser":          {Kind: fills},
	"FollowThread":       {Kind: fills},
	"MarkThreadRead":     {Kind: fills},
	"RollbackFunction":   {Kind: fills},
	"RotateHookSecret":   {Kind: fills},
	"SetBot":             {Kind: fills},
	"SetEmbeddingModel":  {Kind: fills},
	"SetFunctionSecret":  {Kind: fills},
	"SetHook":            {Kind: fills},
	"SetIssuer":          {Kind: fills},
	"SetPushPreferences": {Kind: fills},
	"SetRule":            {Kind: fills},
	"UpdateApp":          {Kind: fills},

	// These only remove state.
	"CancelScheduledMessage": {Kind: storesNothing},
	"CancelStream":           {Kind: storesNothing},
	"DeleteApp":              {Kind: storesNothing},
	"DeleteUnusedFile":       {Kind: storesNothing},
	"DeleteBot":              {Kind: storesNothing},
	"DeleteFunction":         {Kind: storesNothing},
	"DeleteFunctionSecret":   {Kind: storesNothing},
	"DeleteHook":             {Kind: storesNothing},
	"DeleteIssuer":           {Kind: storesNothing},
	"DeleteKnowledgeBase":    {Kind: storesNothing},
	"DeleteRule":             {Kind: storesNothing},
	"EndSignIn":              {Kind: storesNothing},
	"RemoveDocuments":        {Kind: storesNothing},
	"UnblockUser":            {Kind: storesNothing},
	"UnfollowThread":         {Kind: storesNothing},
	"UnregisterPushDevice":   {Kind: storesNothing},

	// These try, prepare or repeat something.
	"CreateAppToken":         {Kind: storesNothing},
	"ReencryptRooms":         {Kind: storesNothing},
	"ReplayFunctionFailures": {Kind: storesNothing},
	"ReplayHook":             {Kind: storesNothing},
	"TestBot":                {Kind: storesNothing},
	"TestHook":               {Kind: storesNothing},
	"TestPush":               {Kind: storesNothing},
	"UploadFunction":         {Kind: storesNothing},

	// These change the cluster, not an app.
	"AddGroups":           {Kind: storesNothing},
	"CancelDecommission":  {Kind: storesNothing},
	"CancelReplacement":   {Kind: storesNothing},
	"AddSite":             {Kind: storesNothing},
	"RecoverSite":         {Kind: storesNothing},
	"RemoveSite":          {Kind: storesNothing},
	"CreateJoinToken":     {Kind: storesNothing},
	"DecommissionNode":    {Kind: storesNothing},
	"DeleteJoinToken":     {Kind: storesNothing},
	"DrainNode":           {Kind: storesNothing},
	"MoveLeader":          {Kind: storesNothing},
	"MoveRoom":            {Kind: storesNothing},
	"PurgeGroup":          {Kind: storesNothing},
	"RecoverGroup":        {Kind: storesNothing},
	"ReplaceReplica":      {Kind: storesNothing},
	"RevokeNode":          {Kind: storesNothing},
	"RotateClusterSecret": {Kind: storesNothing},
	"RotateGossipKeys":    {Kind: storesNothing},
	"SetReconciliation":   {Kind: storesNothing},
	"SettlePlacement":     {Kind: storesNothing},
}

var readMethod = regexp.MustCompile(`^(Get|List|Read|Search|Export)`)

// CheckClassified fails if APICalls differs from the API's schema.
func CheckClassified(t *testing.T) {
	t.Helper()
	for name := range APISchema() {
		if c, known := APICalls[name]; !known || readMethod.MatchString(name) && len(c.reads) == 0 {
			t.Errorf("add %s to apiCalls, with a request if it reads; if it stores something, call it in stateWorld.fill", name)
		}
	}
	for name := range APICalls {
		if APISchema()[name] == nil {
			t.Fatalf("apiCalls has %s, but the API does not", name)
		}
	}
}
