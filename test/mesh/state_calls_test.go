package mesh_test

import (
	"regexp"
	"testing"
)

// callKind says what a method of the server API means for a stateWorld.
type callKind int

const (
	readsApp      callKind = iota + 1 // returns an app's stored state, which a restore brings back
	readsRuntime                      // returns the state of the cluster, or measurements
	fillsContent                      // stores what a user wrote: fill must put a marker into each of its text fields
	fills                             // stores other state of an app: fill must call it
	storesNothing                     // adds no kind of state to an app
)

// apiCall classifies a method. reads are the requests of stateWorld.readAll.
type apiCall struct {
	kind  callKind
	reads []string
}

func (k callKind) with(reads ...string) apiCall { return apiCall{k, reads} }

// apiCalls has an entry for each method of the server API.
var apiCalls = map[string]apiCall{
	"CallFunction":          readsApp.with(`{"name":"notes","room":"team"}`),
	"ExportUser":            readsApp.with(`{"user":"mira"}`, `{"user":"odo"}`, `{"user":"clerk"}`),
	"GetApp":                readsApp.with(`{"app":"demo"}`),
	"GetBot":                readsApp.with(`{"name":"clerk"}`),
	"GetEmbeddingModel":     readsApp.with(`{}`),
	"GetFile":               readsApp.with(`{"room":"team","fileId":"<file>"}`),
	"GetFunction":           readsApp.with(`{"name":"notes"}`),
	"GetMessage":            readsApp.with(`{"room":"team","seq":<message>}`),
	"GetPresence":           readsApp.with(`{"user":"mira"}`),
	"GetProfile":            readsApp.with(`{"user":"mira"}`, `{"user":"odo"}`),
	"GetProfiles":           readsApp.with(`{"users":["mira","odo"]}`),
	"GetPushConfig":         readsApp.with(`{}`),
	"GetPushKey":            readsApp.with(`{}`),
	"GetPushPreferences":    readsApp.with(`{"user":"mira"}`),
	"GetRoom":               readsApp.with(`{"room":"team"}`, `{"room":"shed"}`),
	"GetUserHome":           readsApp.with(`{"user":"traveler"}`),
	"GetSuspensions":        readsApp.with(`{"users":["troll","mira"]}`),
	"GetThread":             readsApp.with(`{"user":"odo","room":"team","thread":<message>}`),
	"ListApps":              readsApp.with(`{}`),
	"ListAuditEntries":      readsApp.with(`{}`),
	"ListBlocks":            readsApp.with(`{"user":"mira"}`),
	"ListBots":              readsApp.with(`{}`),
	"ListConversations":     readsApp.with(`{"user":"mira"}`, `{"user":"odo"}`, `{"user":"ben"}`, `{"user":"ida"}`),
	"ListDocuments":         readsApp.with(`{"knowledgeBase":"faq"}`),
	"ListErasures":          readsApp.with(`{"app":"demo"}`),
	"ListFunctionFailures":  readsApp.with(`{}`),
	"ListFunctions":         readsApp.with(`{}`),
	"ListHooks":             readsApp.with(`{}`),
	"ListIssuers":           readsApp.with(`{"app":"demo"}`),
	"ListKeys":              readsApp.with(`{"app":"demo"}`),
	"ListKnowledgeBases":    readsApp.with(`{}`),
	"ListMembers":           readsApp.with(`{"room":"team"}`),
	"ListMessages":          readsApp.with(`{"room":"team"}`, `{"room":"shed"}`, `{"room":"team","thread":<message>}`, `{"room":"dm/4/mira/odo"}`),
	"ListPushDevices":       readsApp.with(`{"user":"mira"}`),
	"ListReactions":         readsApp.with(`{"room":"team","seq":<message>}`),
	"ListReaders":           readsApp.with(`{"room":"team"}`),
	"ListReports":           readsApp.with(`{"closed":true}`),
	"ListRooms":             readsApp.with(`{}`),
	"ListRules":             readsApp.with(`{"app":"demo"}`),
	"ListScheduledMessages": readsApp.with(`{"user":"mira"}`),
	"ListThreads":           readsApp.with(`{"user":"mira"}`, `{"user":"odo"}`),
	"ListUsers":             readsApp.with(`{}`),
	"ListVersions":          readsApp.with(`{"room":"team","seq":<message>}`, `{"room":"team","seq":<answer>}`),
	"ReadStream":            readsApp.with(`{"room":"team","seq":<stream>}`, `{"room":"team","seq":<answer>}`),
	"SearchKnowledge":       readsApp.with(`{"knowledgeBase":"faq","query":"hours"}`),
	"SearchMessages":        readsApp.with(`{"query":"from:mira"}`, `{"query":"from:odo"}`, `{"query":"$msg.edit"}`),

	"GetDrainProgress":   readsRuntime.with(`{"node":"<node>"}`),
	"GetFeatureLevel":    readsRuntime.with(`{}`),
	"ListSignIns":        readsRuntime.with(`{"user":"mira"}`), // a restore ends them
	"GetForecast":        readsRuntime.with(`{}`),
	"GetClusterSecret":   readsRuntime.with(`{}`),
	"GetGossipKeys":      readsRuntime.with(`{}`),
	"GetGroupPlan":       readsRuntime.with(`{"group":1}`),
	"GetMesh":            readsRuntime.with(`{}`),
	"GetNode":            readsRuntime.with(`{"node":"<node>"}`),
	"GetRoomAdvice":      readsRuntime.with(`{"app":"demo","room":"team"}`),
	"GetRoomPath":        readsRuntime.with(`{"app":"demo","room":"team","region":"<region>"}`),
	"GetRoomPlacement":   readsRuntime.with(`{"app":"demo","room":"team"}`),
	"GetTrace":           readsRuntime.with(`{"trace":"<trace>"}`),
	"GetUsage":           readsRuntime.with(`{}`),
	"ListCosts":          readsRuntime.with(`{"prices":"egress: 0.09 per GB"}`),
	"ListAppDeletions":   readsRuntime.with(`{}`),
	"ListFindings":       readsRuntime.with(`{}`),
	"ListFunctionLogs":   readsRuntime.with(`{}`),
	"ListGroups":         readsRuntime.with(`{}`),
	"ListJoinTokens":     readsRuntime.with(`{}`),
	"ListLinkEvents":     readsRuntime.with(`{}`),
	"ListNodeChecks":     readsRuntime.with(`{}`),
	"ListNodes":          readsRuntime.with(`{}`),
	"ListPendingSends":   readsRuntime.with(`{}`),
	"ListPurges":         readsRuntime.with(`{}`),
	"ListUnusedFiles":    readsRuntime.with(`{"app":"demo"}`),
	"ListRecoveredFiles": readsRuntime.with(`{}`),
	"ListPushResults":    readsRuntime.with(`{"user":"mira"}`),
	"ListRoundTrips":     readsRuntime.with(`{"from":"<node>","to":"<region>"}`),
	"ListSites":          readsRuntime.with(`{}`),
	"ListTraces":         readsRuntime.with(`{}`),

	"AddMember":          {kind: fillsContent},
	"AddMembers":         {kind: fillsContent},
	"AppendStream":       {kind: fillsContent},
	"BanMember":          {kind: fillsContent},
	"BeginUpload":        {kind: fillsContent},
	"BlockUser":          {kind: fillsContent},
	"SetUserHomes":       {kind: fills},
	"BroadcastMessage":   {kind: fillsContent},
	"CloseReport":        {kind: fillsContent},
	"CreateRoom":         {kind: fillsContent},
	"EditMessage":        {kind: fillsContent},
	"EndStream":          {kind: fillsContent},
	"HidePresence":       {kind: fillsContent},
	"ImportMessages":     {kind: fillsContent},
	"InviteMember":       {kind: fillsContent},
	"MuteMember":         {kind: fillsContent},
	"OpenStream":         {kind: fillsContent},
	"PinMessage":         {kind: fillsContent},
	"ReactToMessage":     {kind: fillsContent},
	"RecallMessage":      {kind: fillsContent},
	"RegisterPushDevice": {kind: fillsContent},
	"RemoveMember":       {kind: fillsContent},
	"ReportMessage":      {kind: fillsContent},
	"ScheduleMessage":    {kind: fillsContent},
	"SendMessage":        {kind: fillsContent},
	"SetAvatar":          {kind: fillsContent},
	"SetMemberMetadata":  {kind: fillsContent},
	"SetRole":            {kind: fillsContent},
	"SetSetting":         {kind: fillsContent},
	"SuspendUser":        {kind: fillsContent},
	"UpdateConversation": {kind: fillsContent},
	"UpdateProfile":      {kind: fillsContent},

	"AddDocuments":       {kind: fills},
	"ConfigurePush":      {kind: fills},
	"CreateApp":          {kind: fills},
	"CreateInvitation":   {kind: fills},
	"CreateKey":          {kind: fills},
	"DeleteKey":          {kind: fills},
	"DeleteRoom":         {kind: fills},
	"DeployFunction":     {kind: fills},
	"DisconnectUser":     {kind: fills},
	"EraseUser":          {kind: fills},
	"FollowThread":       {kind: fills},
	"MarkThreadRead":     {kind: fills},
	"RollbackFunction":   {kind: fills},
	"RotateHookSecret":   {kind: fills},
	"SetBot":             {kind: fills},
	"SetEmbeddingModel":  {kind: fills},
	"SetFunctionSecret":  {kind: fills},
	"SetHook":            {kind: fills},
	"SetIssuer":          {kind: fills},
	"SetPushPreferences": {kind: fills},
	"SetRule":            {kind: fills},
	"UpdateApp":          {kind: fills},

	// These only remove state.
	"CancelScheduledMessage": {kind: storesNothing},
	"CancelStream":           {kind: storesNothing},
	"DeleteApp":              {kind: storesNothing},
	"DeleteUnusedFile":       {kind: storesNothing},
	"DeleteBot":              {kind: storesNothing},
	"DeleteFunction":         {kind: storesNothing},
	"DeleteFunctionSecret":   {kind: storesNothing},
	"DeleteHook":             {kind: storesNothing},
	"DeleteIssuer":           {kind: storesNothing},
	"DeleteKnowledgeBase":    {kind: storesNothing},
	"DeleteRule":             {kind: storesNothing},
	"EndSignIn":              {kind: storesNothing},
	"RemoveDocuments":        {kind: storesNothing},
	"UnblockUser":            {kind: storesNothing},
	"UnfollowThread":         {kind: storesNothing},
	"UnregisterPushDevice":   {kind: storesNothing},

	// These try, prepare or repeat something.
	"CreateAppToken":         {kind: storesNothing},
	"ReencryptRooms":         {kind: storesNothing},
	"ReplayFunctionFailures": {kind: storesNothing},
	"ReplayHook":             {kind: storesNothing},
	"TestBot":                {kind: storesNothing},
	"TestHook":               {kind: storesNothing},
	"TestPush":               {kind: storesNothing},
	"UploadFunction":         {kind: storesNothing},

	// These change the cluster, not an app.
	"AddGroups":           {kind: storesNothing},
	"CancelDecommission":  {kind: storesNothing},
	"CancelReplacement":   {kind: storesNothing},
	"AddSite":             {kind: storesNothing},
	"RecoverSite":         {kind: storesNothing},
	"RemoveSite":          {kind: storesNothing},
	"CreateJoinToken":     {kind: storesNothing},
	"DecommissionNode":    {kind: storesNothing},
	"DeleteJoinToken":     {kind: storesNothing},
	"DrainNode":           {kind: storesNothing},
	"MoveLeader":          {kind: storesNothing},
	"MoveRoom":            {kind: storesNothing},
	"PurgeGroup":          {kind: storesNothing},
	"RecoverGroup":        {kind: storesNothing},
	"ReplaceReplica":      {kind: storesNothing},
	"RevokeNode":          {kind: storesNothing},
	"RotateClusterSecret": {kind: storesNothing},
	"RotateGossipKeys":    {kind: storesNothing},
	"SetReconciliation":   {kind: storesNothing},
	"SettlePlacement":     {kind: storesNothing},
}

var readMethod = regexp.MustCompile(`^(Get|List|Read|Search|Export)`)

// checkClassified fails if apiCalls differs from the API's schema.
func checkClassified(t *testing.T) {
	t.Helper()
	for name := range apiSchema() {
		if c, known := apiCalls[name]; !known || readMethod.MatchString(name) && len(c.reads) == 0 {
			t.Errorf("add %s to apiCalls, with a request if it reads; if it stores something, call it in stateWorld.fill", name)
		}
	}
	for name := range apiCalls {
		if apiSchema()[name] == nil {
			t.Fatalf("apiCalls has %s, but the API does not", name)
		}
	}
}

func TestEveryCallIsClassified(t *testing.T) { checkClassified(t) }
