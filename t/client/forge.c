/*
 * forge.c
 *	  A hostile member: replace transactions in the change log of a node by others, signed with the
 *	  node's own key.
 *
 *	  forge SEGMENT KEYFILE < SCRIPT
 *
 * SEGMENT is the last file of the node's own log, KEYFILE its node.key. The node must be stopped.
 * When it runs again, it serves the new transactions like any others. All batches that follow are
 * signed again, because each contains the hash of the one before. The script has one command in a
 * line:
 *
 *	  seq N                    begin a new body for transaction N, which is alone in its batch
 *	  stamp MICROSECONDS       its stamp, instead of the one that it had
 *	  dep ORIGIN EPOCH SEQ     it depends on this, too
 *	  relation SCHEMA NAME COLUMN:TYPE ...
 *	                           describe the next relation; a column with "!" before it is the key
 *	  insert RELNO VALUE ...   a row; VALUE is t:TEXT, b:HEX or n for NULL
 *	  delete RELNO VALUE ...   likewise
 *	  update RELNO VALUE ...   the new row; the old one is not sent
 *	  update_old RELNO VALUE ...
 *	                           the old row, and then the new one
 *	  truncate RELNO ...
 *	  raw HEX                  any bytes
 *	  open                     leave out the COMMIT at the end
 *
 * Everywhere %HH is the byte with these two hex digits, and % alone is an empty word.
 */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "p2p_batch.h"
#include "p2p_body.h"
#include "p2p_logrec.h"

#include "tool.h"

#define BODY_SIZE ((size_t) 4 * 1024 * 1024)
#define MAX_FORGED 200
#define MAX_WORDS 2000

/* A transaction as the script describes it. */
typedef struct Forged
{
	uint64_t seq;
	P2pStamp stamp; /* 0 = as it was */
	P2pVector deps; /* in addition to those that it had */
	uint32_t nrelations;
	bool open;
	uint8_t *bytes; /* the items after BEGIN */
	P2pWriter body;
} Forged;

static Forged forged[MAX_FORGED];
static int nforged = 0;

/* Replace each %HH in a word, in place. Return the length; a zero byte follows. */
static size_t
decode(char *word)
{
	size_t length = 0;

	for (const char *from = word; *from != '\0'; from++)
	{
		unsigned int byte = (unsigned char) *from;

		if (*from == '%' && sscanf(from + 1, "%2x", &byte) == 1)
			from += 2;
		else if (*from == '%')
			continue;
		word[length++] = (char) byte;
	}
	word[length] = '\0';
	return length;
}

/* Copy a name into an array of a description. */
static void
set_name(char *to, size_t size, char *word)
{
	if (decode(word) >= size)
		give_up("a name is too long");
	strcpy(to, word);
}

static void
add_relation(Forged *f, char **words, int n)
{
	static P2pColumn columns[P2P_MAX_COLUMNS];
	P2pRelation relation = {.relno = f->nrelations++, .columns = columns};

	if (n < 2 || n - 2 > P2P_MAX_COLUMNS)
		give_up("usage: relation SCHEMA NAME COLUMN:TYPE ...");
	set_name(relation.schema, sizeof(relation.schema), words[0]);
	set_name(relation.name, sizeof(relation.name), words[1]);
	for (int i = 2; i < n; i++)
	{
		P2pColumn *column = &columns[relation.ncolumns++];
		bool key = words[i][0] == '!';
		char *type = strrchr(words[i], ':');

		if (type == NULL)
			give_up("a column has no type");
		*type++ = '\0';
		column->flags = key ? P2P_COLUMN_KEY : 0;
		set_name(column->name, sizeof(column->name), words[i] + (key ? 1 : 0));
		set_name(column->type, sizeof(column->type), type);
	}
	p2p_body_put_relation(&f->body, &relation);
}

static void
add_values(Forged *f, char **words, int n)
{
	for (int i = 0; i < n; i++)
	{
		size_t length = strlen(words[i]);
		P2pValue value = {.kind = P2P_VALUE_NULL, .data = (const uint8_t *) words[i] + 2};

		if (words[i][0] == 't')
		{
			value.kind = P2P_VALUE_TEXT;
			value.length = decode(words[i] + 2);
		}
		else if (words[i][0] == 'b')
		{
			value.kind = P2P_VALUE_BINARY;
			value.data = allocate(length);
			if (sodium_hex2bin((uint8_t *) value.data, length, words[i] + 2, length - 2, NULL,
							   &value.length, NULL) != 0)
				give_up("bad hex digits");
		}
		p2p_body_put_value(&f->body, &value);
	}
}

static void
add_dep(Forged *f, char **words, int n)
{
	P2pOrigin origin;

	if (n != 3 || !p2p_id_from_text(words[0], &origin.id))
		give_up("usage: dep ORIGIN EPOCH SEQ");
	origin.epoch = (uint32_t) strtoul(words[1], NULL, 10);
	(void) p2p_vector_set(&f->deps, &origin, strtoull(words[2], NULL, 10));
}

static void
add_truncate(Forged *f, char **words, int n)
{
	uint32_t relnos[MAX_WORDS];

	for (int i = 0; i < n; i++)
		relnos[i] = (uint32_t) strtoul(words[i], NULL, 10);
	p2p_body_put_truncate(&f->body, 0, relnos, (uint32_t) n);
}

static void
add_raw(Forged *f, const char *hex)
{
	size_t length = strlen(hex) / 2;
	uint8_t *bytes = allocate(length);

	if (sodium_hex2bin(bytes, length, hex, strlen(hex), NULL, &length, NULL) != 0)
		give_up("bad hex digits");
	p2p_put_bytes(&f->body, bytes, length);
	free(bytes);
}

/* Carry out one command of the script. */
static void
obey(char **words, int n)
{
	const char *name = words[0];
	Forged *f = &forged[nforged - 1];
	uint32_t relno = n > 1 ? (uint32_t) strtoul(words[1], NULL, 10) : 0;

	if (strcmp(name, "seq") == 0 && n == 2 && nforged < MAX_FORGED)
	{
		f = &forged[nforged++];
		f->seq = strtoull(words[1], NULL, 10);
		f->bytes = allocate(BODY_SIZE);
		p2p_writer_init(&f->body, f->bytes, BODY_SIZE);
		return;
	}
	if (nforged == 0 || (n == 1 && strcmp(name, "open") != 0))
		give_up("bad command");
	if (strcmp(name, "stamp") == 0)
		f->stamp = strtoll(words[1], NULL, 10);
	else if (strcmp(name, "dep") == 0)
		add_dep(f, words + 1, n - 1);
	else if (strcmp(name, "relation") == 0)
		add_relation(f, words + 1, n - 1);
	else if (strcmp(name, "truncate") == 0)
		add_truncate(f, words + 1, n - 1);
	else if (strcmp(name, "raw") == 0)
		add_raw(f, words[1]);
	else if (strcmp(name, "open") == 0)
		f->open = true;
	else
	{
		if (strcmp(name, "insert") == 0)
			p2p_body_put_insert(&f->body, relno);
		else if (strcmp(name, "update") == 0)
			p2p_body_put_update(&f->body, relno, false);
		else if (strcmp(name, "update_old") == 0)
			p2p_body_put_update(&f->body, relno, true);
		else if (strcmp(name, "delete") == 0)
			p2p_body_put_delete(&f->body, relno);
		else
			give_up("unknown command");
		add_values(f, words + 2, n - 2);
	}
	if (f->body.overflow)
		give_up("a body does not fit");
}

static void
read_script(void)
{
	static char line[BODY_SIZE];
	static char *words[MAX_WORDS];

	while (fgets(line, sizeof(line), stdin) != NULL)
	{
		int n = 0;

		for (char *word = strtok(line, " \n"); word != NULL; word = strtok(NULL, " \n"))
		{
			if (n == MAX_WORDS)
				give_up("too many words");
			words[n++] = word;
		}
		if (n > 0)
			obey(words, n);
	}
}

/* Return the transaction for the place of this batch, or NULL. */
static Forged *
forged_for(const P2pBatch *batch)
{
	for (int i = 0; i < nforged; i++)
	{
		if (batch->span.first_seq > forged[i].seq || forged[i].seq > batch->span.last_seq)
			continue;
		if (batch->span.first_seq != batch->span.last_seq || batch->span.partial)
			give_up("a transaction is not alone in its batch");
		return &forged[i];
	}
	return NULL;
}

/* Write the forged body of a batch, and change the fields of its header that depend on it. */
static void
forge_body(P2pBatch *batch, const Forged *f, P2pWriter *body)
{
	static P2pBodyReader reader;
	P2pItem item;
	P2pVector deps;

	if (batch->compression != P2P_COMPRESSION_NONE)
		give_up("the old body is compressed: make the transaction smaller");
	p2p_body_reader_init(&reader, allocate(p2p_body_reader_memory()), batch->body,
						 batch->body_length, &batch->deps);
	do
	{
		if (p2p_body_next(&reader, &item) != P2P_OK)
			give_up("the old body cannot be read");
	} while (item.tag != P2P_TAG_BEGIN);
	deps = reader.deps;
	if (!p2p_vector_merge(&deps, &f->deps))
		give_up("too many deps");
	batch->deps = deps;
	if (f->stamp != 0)
		item.begin.stamp = batch->last_stamp = f->stamp;
	p2p_body_put_begin(body, &item.begin, &deps, &deps);
	p2p_put_bytes(body, f->bytes, f->body.length);
	if (!f->open)
		p2p_body_put_commit(body);
	batch->raw_length = (uint32_t) body->length;
}

/* Copy a segment with all its records to out, with the forged transactions in it. */
static void
forge_segment(const uint8_t *bytes, size_t length, const uint8_t *secret_key, P2pWriter *out)
{
	static uint8_t header[P2P_BATCH_MAX_HEADER];
	static uint8_t body_memory[BODY_SIZE + 4096];
	uint8_t record[P2P_LOGREC_HEADER_SIZE];
	uint8_t last_hash[P2P_HASH_SIZE];
	int done = 0;

	for (size_t at = 0; !p2p_logrec_is_blank(bytes + at, length - at);)
	{
		const uint8_t *payload = bytes + at + P2P_LOGREC_HEADER_SIZE;
		P2pLogType type;
		uint32_t size;
		P2pBatch batch;
		P2pWriter body;
		const Forged *f;

		if (p2p_logrec_peek(bytes + at, length - at, &type, &size) != P2P_OK)
			give_up("the log is damaged");
		at += P2P_LOGREC_HEADER_SIZE + size;
		if (type != P2P_LOG_BATCH)
		{
			p2p_put_bytes(out, payload - P2P_LOGREC_HEADER_SIZE, P2P_LOGREC_HEADER_SIZE + size);
			continue;
		}
		if (p2p_batch_parse(payload, size, &batch) != P2P_OK)
			give_up("the log has a bad batch");
		f = forged_for(&batch);
		p2p_writer_init(&body, body_memory, sizeof(body_memory));
		if (f != NULL)
			forge_body(&batch, f, &body);
		else
			p2p_put_bytes(&body, batch.body, batch.body_length);
		if (done > 0)
			memcpy(batch.previous_hash, last_hash, P2P_HASH_SIZE);
		done += f != NULL;
		if (done > 0 && p2p_batch_seal(&batch, body_memory, (uint32_t) body.length, secret_key,
									   header, sizeof(header)) != P2P_OK)
			give_up("cannot sign");
		if (done == 0)
			memcpy(header, payload, batch.header_length);
		memcpy(last_hash, batch.hash, P2P_HASH_SIZE);
		p2p_logrec_header(type, header, (uint32_t) batch.header_length, body_memory,
						  (uint32_t) body.length, record);
		p2p_put_bytes(out, record, sizeof(record));
		p2p_put_bytes(out, header, batch.header_length);
		p2p_put_bytes(out, body_memory, body.length);
	}
	if (out->overflow || done != nforged)
		give_up("not all transactions are in this segment");
}

int
main(int argc, char **argv)
{
	size_t length;
	size_t key_length;
	uint8_t *bytes;
	uint8_t *key;
	P2pWriter out;
	FILE *file;

	if (argc != 3)
		give_up("usage: forge SEGMENT KEYFILE");
	if (!p2p_crypto_init())
		give_up("libsodium does not work");
	read_script();
	bytes = read_file(argv[1], &length);
	key = read_file(argv[2], &key_length);
	if (key_length < KEY_FILE_SECRET + P2P_SECRET_KEY_SIZE)
		give_up("the key file is too short");
	p2p_writer_init(&out, allocate(length + nforged * BODY_SIZE), length + nforged * BODY_SIZE);
	forge_segment(bytes, length, key + KEY_FILE_SECRET, &out);

	file = fopen(argv[1], "wb");
	if (file == NULL || fwrite(out.data, 1, out.length, file) != out.length || fclose(file) != 0)
		give_up("cannot write the segment");
	return 0;
}
