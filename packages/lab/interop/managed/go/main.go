// `go-clients CLIENT [VARIABLE]`: see ../clients.ts. The variable holds a database URL.
package main

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"strings"

	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/sqs"
	_ "github.com/jackc/pgx/v5/stdlib"
	"github.com/joho/godotenv"
	_ "github.com/lib/pq"
)

func main() {
	flag.Parse()
	if file := os.Getenv("DOTENV"); file != "" {
		check(godotenv.Load(file))
	}
	ctx, space, word := context.Background(), os.Getenv("SPACE"), os.Getenv("WORD")
	switch flag.Arg(0) {
	case "s3":
		client := s3.NewFromConfig(must(config.LoadDefaultConfig(ctx)))
		must(client.PutObject(ctx, &s3.PutObjectInput{Bucket: &space, Key: &word, Body: strings.NewReader(word)}))
		must(io.Copy(os.Stdout, must(client.GetObject(ctx, &s3.GetObjectInput{Bucket: &space, Key: &word})).Body))
	case "sqs":
		client, name := sqs.NewFromConfig(must(config.LoadDefaultConfig(ctx))), space+"--"+word
		url := must(client.CreateQueue(ctx, &sqs.CreateQueueInput{QueueName: &name})).QueueUrl
		must(client.SendMessage(ctx, &sqs.SendMessageInput{QueueUrl: url, MessageBody: &word}))
		received := must(client.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: 10}))
		fmt.Println(*received.Messages[0].Body)
	default:
		database := must(sql.Open(flag.Arg(0), os.Getenv(flag.Arg(1))))
		var stored string
		check(database.QueryRow("insert into "+space+" values ($1) returning word", word).Scan(&stored))
		fmt.Println(stored)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
