package simcluster

import (
	"context"
	"fmt"

	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
)

// Each resident has RoomsPerUser rooms: a direct conversation with a neighbor, sharedGroups with each of
// two other PoPs, and groups within their own.
const (
	RoomsPerUser = 50
	sharedGroups = 10
)

// A Resident is a connected user who lives at a PoP.
type Resident struct {
	*client.Client
	Name, Region string
	Phone        push.Device
	// Rooms starts with the direct conversation.
	Rooms []string
}

type plannedRoom struct {
	id      string
	direct  bool
	members []*Resident // the first creates it
}

// Populate gives each of at least two PoPs two residents, with a phone each and a message in each room.
func (d *Deployment) Populate(pops ...PoP) {
	d.T.Helper()
	var configs []client.Config
	for _, pop := range pops {
		for _, name := range []string{"ann-", "bob-"} {
			d.Users = append(d.Users, &Resident{Name: name + pop.Region, Region: pop.Region})
			configs = append(configs, d.ConfigAt(d.HostIn(pop.Region), name+pop.Region))
		}
	}
	for i, c := range d.DialAll(configs...) {
		d.Users[i].Client, d.Users[i].Phone = c, d.Device(d.Users[i].Name, "fcm")
	}
	rooms := planRooms(d.Users)
	const workers = 40
	OK(d.T, d.concurrently(workers, func(ctx context.Context, first int) error {
		for i := first; i < len(rooms); i += workers {
			if err := d.createRoom(ctx, rooms[i]); err != nil {
				return fmt.Errorf("room %s: %w", rooms[i].id, err)
			}
		}
		return nil
	}))
}

func planRooms(users []*Resident) (rooms []plannedRoom) {
	for n := range RoomsPerUser - sharedGroups {
		for i := 0; i < len(users); i += 2 {
			ann, bob, next := users[i], users[i+1], (i+2)%len(users)
			r := plannedRoom{id: fmt.Sprintf("%s-group-%d", ann.Region, n), members: []*Resident{ann, bob}}
			if n == 0 {
				r.id, r.direct = client.DirectRoom(ann.Name, bob.Name), true
			} else if n <= sharedGroups {
				r.members = append(r.members, users[next], users[next+1])
			}
			for _, member := range r.members {
				member.Rooms = append(member.Rooms, r.id)
			}
			rooms = append(rooms, r)
		}
	}
	return rooms
}

func (d *Deployment) createRoom(ctx context.Context, r plannedRoom) error {
	owner := r.members[0]
	if !r.direct {
		if _, err := owner.Create(ctx, r.id, client.AccessGroup); err != nil {
			return err
		}
		for _, member := range r.members[1:] {
			if _, err := d.Server.Publish(ctx, client.Message{Room: r.id, Kind: client.KindJoin, ActAs: member.Name}); err != nil {
				return err
			}
		}
	}
	_, err := owner.Publish(ctx, client.Message{Room: r.id, Content: "good morning"})
	return err
}
