CREATE TABLE stock (item text PRIMARY KEY, count integer NOT NULL, token bigint NOT NULL DEFAULT 0);

-- Read. This raises the token, so no older holder can write afterwards.
UPDATE stock SET token = $1 WHERE item = $2 AND token <= $1 RETURNING count;

-- Write.
UPDATE stock SET token = $1, count = $3 WHERE item = $2 AND token <= $1 RETURNING count;
