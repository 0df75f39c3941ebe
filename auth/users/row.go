package users

import (
	"encoding/json"
	"errors"
	"maps"
)

// row is one user with its ACL, as RocketMQ's directories hold them.
type row struct {
	Users map[string]string `json:"users"`
	ACLs  map[string]string `json:"acls"`
}

// Export returns a user with its password and ACL, or nil if there is none.
func (d *Directory) Export(name string) ([]byte, error) {
	u, ok := d.Get(name)
	if !ok {
		return nil, nil
	}
	return encodeRow(map[string]User{name: u})
}

// Import stores a result of Export. If only the saving fails, the user is in force nevertheless; see Flush.
func (d *Directory) Import(name string, exported []byte) error {
	imported, err := decodeRow(exported)
	if err != nil {
		return err
	}
	return d.apply(func(users map[string]User) error {
		delete(users, name)
		if u, ok := imported[name]; ok {
			users[name] = u
		}
		return nil
	}, true)
}

// ExportAll is Export for all users. Equal users give equal bytes.
func (d *Directory) ExportAll() ([]byte, error) {
	d.mu.Lock()
	users := d.users // a change replaces the map
	d.mu.Unlock()
	return encodeRow(users)
}

// ImportAll replaces the users with a result of ExportAll.
func (d *Directory) ImportAll(exported []byte) error {
	imported, err := decodeRow(exported)
	if err != nil {
		return err
	}
	return d.change(func(users map[string]User) error {
		clear(users)
		maps.Copy(users, imported)
		return nil
	})
}

func encodeRow(users map[string]User) ([]byte, error) {
	userValues, aclValues, err := encodeStored(users)
	if err != nil {
		return nil, err
	}
	return json.Marshal(row{userValues, aclValues})
}

func decodeRow(exported []byte) (map[string]User, error) {
	var r row
	if exported != nil && json.Unmarshal(exported, &r) != nil {
		return nil, errors.New("the user's record is malformed") // the decoder's error would quote the password
	}
	return decodeStored(r.Users, r.ACLs)
}
