package api

import (
	"context"
	"math"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func (service) BeginUpload(ctx context.Context, r *apiv1.BeginUploadRequest) (*apiv1.Upload, error) {
	if r.Size > math.MaxInt64 {
		return nil, wire.Errorf(wire.CodeBadRequest, `invalid size "%d": too large for a number of bytes`, r.Size)
	}
	is, err := query(ctx, admin.BeginUpload, admin.BeginUploadArgs{Room: r.Room, Name: r.Name, Size: int64(r.Size), SHA256: r.Sha256, Type: r.Mime})
	if err != nil {
		return nil, err
	}
	return &apiv1.Upload{FileId: is.FileID, Url: is.URL, Until: timeOf(is.UntilMs)}, nil
}

func (service) GetFile(ctx context.Context, r *apiv1.GetFileRequest) (*apiv1.File, error) {
	is, err := query(ctx, admin.ShowFile, admin.ShowFileArgs{Room: r.Room, FileID: r.FileId})
	if err != nil {
		return nil, err
	}
	return &apiv1.File{FileId: is.FileID, Name: is.Name, Size: uint64(is.Size), Mime: is.Mime, Width: uint32(is.Width), Height: uint32(is.Height), Url: is.URL, Thumbnail: is.Thumbnail, Until: timeOf(is.UntilMs)}, nil
}

func (service) ListUnusedFiles(ctx context.Context, r *apiv1.ListUnusedFilesRequest) (*apiv1.ListUnusedFilesResponse, error) {
	page, err := query(ctx, admin.UnusedFiles, admin.UnusedFilesArgs{App: r.App, Room: r.Room, Uploader: r.Uploader, After: r.PageToken})
	list := &apiv1.ListUnusedFilesResponse{NextPageToken: page.Next, Problems: page.Problems}
	for _, f := range page.Files {
		list.Files = append(list.Files, &apiv1.UnusedFile{Room: f.Room, FileId: f.FileID, Uploader: f.Uploader, Size: uint64(f.Size), Uploaded: timeOf(f.UploadedMs)})
	}
	return list, err
}

func (service) DeleteUnusedFile(ctx context.Context, r *apiv1.DeleteUnusedFileRequest) (*apiv1.DeleteUnusedFileResponse, error) {
	result, err := query(ctx, admin.DeleteUnusedFile, admin.DeleteUnusedFileArgs{App: r.App, Room: r.Room, FileID: r.FileId})
	return &apiv1.DeleteUnusedFileResponse{Deleted: result.Deleted, Problems: result.Problems}, err
}
