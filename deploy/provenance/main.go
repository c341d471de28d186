// Command provenance says of which commit the files of a release were made, by whom and how, as an
// in-toto statement of SLSA's form.
//
//	go run -C deploy/provenance . VERSION COMMIT BUILDER FILE... >provenance.json
package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	slsa "github.com/in-toto/attestation/go/predicates/provenance/v1"
	intoto "github.com/in-toto/attestation/go/v1"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
)

const source = "https://github.com/starling-im/starling"

func main() {
	if len(os.Args) < 5 {
		fmt.Fprintln(os.Stderr, "usage: provenance VERSION COMMIT BUILDER FILE...")
		os.Exit(2)
	}
	text, err := statement(os.Args[1], os.Args[2], os.Args[3], os.Args[4:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "provenance:", err)
		os.Exit(1)
	}
	fmt.Println(string(text))
}

// statement returns what is said of the files.
func statement(version, commit, builder string, files []string) ([]byte, error) {
	text := structpb.NewStringValue
	of := &slsa.Provenance{
		BuildDefinition: &slsa.BuildDefinition{
			BuildType:          source + "/blob/main/.ci/release",
			ExternalParameters: &structpb.Struct{Fields: map[string]*structpb.Value{"version": text(version)}},
			InternalParameters: &structpb.Struct{Fields: map[string]*structpb.Value{"go": text(runtime.Version())}},
			ResolvedDependencies: []*intoto.ResourceDescriptor{{
				Uri: "git+" + source + "@refs/tags/" + version, Digest: map[string]string{"gitCommit": commit},
			}},
		},
		RunDetails: &slsa.RunDetails{Builder: &slsa.Builder{Id: builder}},
	}
	predicate := new(structpb.Struct)
	if err := convert(of, predicate); err != nil {
		return nil, err
	}
	s := &intoto.Statement{Type: intoto.StatementTypeUri, PredicateType: "https://slsa.dev/provenance/v1", Predicate: predicate}
	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		sum := sha256.Sum256(content)
		s.Subject = append(s.Subject, &intoto.ResourceDescriptor{
			Name: filepath.Base(file), Digest: map[string]string{"sha256": hex.EncodeToString(sum[:])},
		})
	}
	if err := errors.Join(of.Validate(), s.Validate()); err != nil {
		return nil, err
	}
	said, err := protojson.Marshal(s)
	if err != nil {
		return nil, err
	}
	var b bytes.Buffer // protojson puts spaces where it likes, another time elsewhere
	err = json.Indent(&b, said, "", "  ")
	return b.Bytes(), err
}

func convert(from, to proto.Message) error {
	said, err := protojson.Marshal(from)
	if err != nil {
		return err
	}
	return protojson.Unmarshal(said, to)
}
