package blob

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// The S3 library rejects a listing of versions that has any unknown element. Some services add
// elements, and Google Cloud Storage has generations in place of version IDs:
// https://cloud.google.com/storage/docs/xml-api/reference-headers

const (
	// generationPrefix marks a version ID that stands for a generation. It is never sent.
	generationPrefix = "generation:"
	// maxListingBytes limits one page of versions, which has up to 1,000 entries.
	maxListingBytes = 16 << 20
)

// translateQuery moves generations into Google's parameters.
func translateQuery(u *url.URL) {
	query := u.Query()
	for amazon, google := range map[string]string{"versionId": "generation", "version-id-marker": "generation-marker"} {
		if generation, ok := strings.CutPrefix(query.Get(amazon), generationPrefix); ok {
			query.Del(amazon)
			query.Set(google, generation)
			u.RawQuery = s3utils.QueryEncode(query)
		}
	}
}

// translateResponse gives a successful response Amazon's form. If it fails, the body is closed.
func translateResponse(r *http.Request, response *http.Response) error {
	if generation := response.Header.Get("X-Goog-Generation"); generation != "" && r.Method == http.MethodPut {
		response.Header.Set("X-Amz-Version-Id", generationPrefix+generation)
	}
	if !r.URL.Query().Has("versions") {
		return nil
	}
	defer response.Body.Close()
	var page versionPage
	if err := xml.NewDecoder(io.LimitReader(response.Body, maxListingBytes)).Decode(&page); err != nil {
		return fmt.Errorf("invalid listing of versions: %w", err)
	}
	page.translate()
	if page.IsTruncated && page.NextKeyMarker == "" { // the library would request this page forever
		return fmt.Errorf("invalid listing of versions: it ends after %d entries without a marker", len(page.Entries))
	}
	body, err := xml.Marshal(page)
	response.Body, response.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	return err
}

// versionPage is what this package needs of a listing of versions, in both dialects.
type versionPage struct {
	IsTruncated                      bool
	EncodingType, NextKeyMarker      string
	NextVersionIDMarker              string         `xml:"NextVersionIdMarker"`
	NextMarker, NextGenerationMarker string         `xml:",omitempty"`
	Entries                          []versionEntry `xml:",any"` // one list keeps the order of versions and delete markers
}

type versionEntry struct {
	XMLName         xml.Name
	Key, Generation string
	VersionID       string `xml:"VersionId"`
	IsLatest        bool
}

func (p *versionPage) translate() {
	p.Entries = slices.DeleteFunc(p.Entries, func(e versionEntry) bool {
		return e.XMLName.Local != "Version" && e.XMLName.Local != "DeleteMarker"
	})
	for i, e := range p.Entries {
		if e.Generation != "" {
			p.Entries[i].VersionID = generationPrefix + e.Generation
		}
	}
	if p.NextGenerationMarker != "" {
		p.NextKeyMarker, p.NextVersionIDMarker = cmp.Or(p.NextMarker, p.NextKeyMarker), generationPrefix+p.NextGenerationMarker
	}
	p.NextMarker, p.NextGenerationMarker = "", ""
}

// sortedIDs returns the IDs of an object's versions, newest first. Google lists them in ascending
// order. The live version leads in any case, so that Replace never deletes it.
func sortedIDs(versions []minio.ObjectInfo) (ids []string) {
	if len(versions) > 0 && strings.HasPrefix(versions[0].VersionID, generationPrefix) {
		slices.SortFunc(versions, func(a, b minio.ObjectInfo) int {
			return cmp.Or(len(b.VersionID)-len(a.VersionID), strings.Compare(b.VersionID, a.VersionID))
		})
	}
	for _, live := range []bool{true, false} {
		for _, v := range versions {
			if v.IsLatest == live {
				ids = append(ids, v.VersionID)
			}
		}
	}
	return ids
}
