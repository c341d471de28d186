package directory

import (
	"bytes"
	"encoding/json"
	"reflect"
)

// normalized returns d without the empty lists that Encode omits.
func (d document) normalized() (short document) {
	b, err := json.Marshal(d)
	if err == nil {
		err = json.Unmarshal(b, &short)
	}
	if err != nil {
		panic(err) // unreachable: d has just been decoded from JSON
	}
	return short
}

// Decode is the inverse of [Encode]. The error is a *Refusal: newer_format for a document of a
// later release, and bad_request for any other invalid document, including one with unknown fields.
func Decode(b []byte) (Change, error) {
	var d document
	if r := decode(b, &d); r != nil {
		return Change{}, r
	}
	d = d.normalized()
	c, r := d.change()
	if r != nil {
		return Change{}, r
	}
	// This also refuses fields that are newer than the declared format. Older releases refuse them,
	// and all releases must agree.
	if !reflect.DeepEqual(documentOf(c), d) {
		return Change{}, refuse(CodeBadRequest, "%s in format %d must set its own field and no other", d.Op, d.V)
	}
	return c, nil
}

// change returns the change that the op of d selects.
func (d document) change() (Change, *Refusal) {
	var c Change
	switch d.Op {
	case opInit:
		c.Init = d.Init
	case opAppPut:
		c.PutApp = d.App
	case opAppDelete:
		c.DeleteApp = d.App.Name
	case opExceptionPut:
		c.PutException = d.Exception
	case opExceptionDelete:
		c.DeleteException = d.Exception
	case opNodePut:
		c.PutNode = d.Node
	case opNodeDelete:
		c.DeleteNode = d.Node.ID
	case opRulePut:
		c.PutRule = d.Rule
	case opRuleDelete:
		c.DeleteRule = d.Rule
	case opGroupsAdd:
		if len(d.Groups) == 0 {
			return Change{}, refuse(CodeBadRequest, "%s adds no groups", d.Op)
		}
		c.AddGroups = d.Groups
	case opGroupPut:
		c.PutGroup = d.Group
	case opSettle:
		c.Settle = d.Placement
	case opReconcile:
		c.Reconcile = d.Reconcile
	case opTokenPut:
		c.PutToken = d.Token
	case opTokenDelete:
		c.DeleteToken = d.Token.ID
	case opJoin:
		c.Join = d.Join
	case opNodeRevoke:
		c.RevokeNode = d.Node.ID
	case opGossipPut, opSecretPut:
		c.PutGossip, c.PutSecret = d.Gossip, d.Secret
	case opNodeLeave:
		c.LeaveNode = d.Node.ID
	case opNodeStay:
		c.StayNode = d.Node.ID
	case opRoomMove:
		c.MoveRoom = d.Exception
	case opIssuerPut, opIssuerDelete, opAppSet, opKeyPut, opKeyDelete, opHookPut, opUserExpel:
		c = d.appChange()
	case opLevelRaise:
		c.RaiseLevel = d.Level
	case opAppEnd, opAppsRelease, opAppReplace:
		c.EndApp, c.ReleaseApps, c.ReplaceApp = d.Deletion, d.Released, AppReplacement{d.App, d.Was}
	case opHomesSet, opDelegate, opSuspend, opRecoveryConfirm:
		c.SetHomes, c.Delegate, c.Suspend, c.ConfirmRecovery = d.Homes, d.Delegation, d.Suspensions, d.Recovery
	case opRehearsal:
		c.Rehearsal = d.Rehearsal
	case opSitePut, opSiteRemove:
		c.PutSite, c.RemoveSite = d.Site, d.SiteRemoval
	case opRegionClose, opRegionOpen, opSpread, opGroupChoose:
		c.CloseRegion, c.OpenRegion, c.Spread, c.ChooseNode = d.Closure, d.Reopening, d.Op == opSpread, d.Choice
	case opLendersSet:
		c.SetLenders = d.Lenders
	default:
		return Change{}, refuse(CodeBadRequest, "unknown op %q", d.Op)
	}
	return c, nil
}

// decode decodes a versioned document. It refuses unknown fields, because nodes would diverge if
// one release ignored a field that another applies.
func decode(b []byte, to any) *Refusal {
	var head struct{ V int } // Unmarshal also refuses trailing data
	if err := json.Unmarshal(b, &head); err != nil {
		return refuse(CodeBadRequest, "invalid JSON document: %v", err)
	}
	switch {
	case head.V > documentVersion:
		return refuse(CodeNewerFormat, "document has format %d; this release supports format %d", head.V, documentVersion)
	case head.V < 1:
		return refuse(CodeBadRequest, "document has no version")
	}
	d := json.NewDecoder(bytes.NewReader(b))
	d.DisallowUnknownFields()
	if err := d.Decode(to); err != nil {
		return refuse(CodeBadRequest, "document: %v", err)
	}
	return nil
}
