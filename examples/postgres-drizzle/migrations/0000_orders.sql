CREATE TABLE "orders" (
	"id" uuid PRIMARY KEY NOT NULL,
	"item" text NOT NULL,
	"placed_at" timestamp with time zone DEFAULT now() NOT NULL
);
