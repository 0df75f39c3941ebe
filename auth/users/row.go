package users

import (
	"encoding/json"
	"errors"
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
	userValues, aclValues, err := encodeStored(map[string]User{name: u})
	if err != nil {
		return nil, err
	}
	return json.Marshal(row{userValues, aclValues})
}

// Import stores a result of Export. If only the saving fails, the user is in force nevertheless; see Flush.
func (d *Directory) Import(name string, exported []byte) error {
	var r row
	if exported != nil && json.Unmarshal(exported, &r) != nil {
		return errors.New("the user's record is malformed") // the decoder's error would quote the password
	}
	imported, err := decodeStored(r.Users, r.ACLs)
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
