// Command go prints a Starling token for the user that its argument names.
package main

import (
	"fmt"
	"log"
	"os"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: go run . USER")
	}
	token := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"app": os.Getenv("CHAT_APP"),
		"sub": os.Args[1],
		"exp": time.Now().Add(time.Hour).Unix(),
	})
	token.Header["kid"] = os.Getenv("CHAT_KEY_ID")
	// Use the secret as it is: do not decode it.
	signed, err := token.SignedString([]byte(os.Getenv("CHAT_KEY_SECRET")))
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(signed)
}
