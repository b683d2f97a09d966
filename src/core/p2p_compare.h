/*
 * p2p_compare.h
 *	  COMPARE: the request with which a member compares a table with that of another member.
 *
 * Both nodes hash the rows of the table in the same way, with a seed that the asking node has
 * chosen at random. The hash of a row's key assigns the row to one of P2P_COMPARE_RANGES ranges.
 *
 *	  COMPARE	  u8 what, 16 seed, text schema, text table, piece, vector covers, u8 has_since,
 *				  vector since, bytes ranges, block keys, block places
 *	  piece		  u8 ordered, 16 order, u32 limit, block after, block upto
 *
 * The answer has the form of COPY_REPLY (p2p_copy.h). It begins with the vector of the snapshot in
 * which the answering node has read the table. That vector covers `covers`. The rest depends on
 * `what`:
 *
 *	  SUMS		  the sum of the row hashes in each range, u64; u32 length and the key at which the
 *				  node has ended the piece, or 0
 *	  HASHES	  u8 known, u8 judged, u32 n, n * 16 bytes: the hashes of the keys that have changed
 *				  between `since` and this snapshot, if that is known; then the rows of these
 *				  ranges: 16 bytes hash of the key, u64 hash of the row, u64 place
 *	  ROWS		  the rows that have these keys, as values (p2p_copy.h): hashes of the key and of
 *				  the row in hex digits, key and row as json, node id and seq of the transaction
 *				  that wrote it, if these are known, and NULL unless the row is displaced
 *	  FETCH		  a byte for each key (P2pFetched); as values with a NULL after the last one, the
 *				  displaced rows of these keys, and then the versions of the rows that displace
 *				  others in this table; then the rows that are sent, as a body with one transaction
 *				  (p2p_body.h). All are in the order of the keys
 *	  SCHEMA	  u8 state, u32 major version of the server; for each object its name and its table
 *				  as values, and two u64 hashes. This request names no table, and its seed begins
 *				  with the digest of the asking node's schema, a u64
 *	  ENVIRONMENT no vector; as values, the name and the version of each extension, collation and
 *				  setting that should be equal on all nodes. This request names no table
 *	  ROLE		  no vector; which members have the role that `table` names. `keys` has the ids of
 *				  the members that are asked already (pg/schema/roles/ask_members.c)
 *	  PROFILE	  like ENVIRONMENT, for all else that a client can notice of the server
 *	  OWN_ROLE	  like ROLE, but the node answers only for itself
 *	  DIGESTS	  no vector; for each table a u64: the digest of the SUMS of the whole table, or
 *				  P2P_NO_DIGEST. In place of `keys`, the request has text schema and text table for
 *				  each table (pg/compare/digests.c)
 *
 * A place is the location of a row on the answering node, and lets that node find the row again
 * quickly. The lowest 16 bits are 0 for a displaced row. The rest has no meaning on any other node.
 *
 * A large table is compared piece by piece, so that no snapshot is kept for long. A node that sorts
 * the keys differently from the `order` of the piece sends an empty answer.
 */
#ifndef P2P_COMPARE_H
#define P2P_COMPARE_H

#include "p2p_crypto.h"
#include "p2p_vector.h"

/* What a COMPARE request asks for. The head of this file describes the answers. ONLY APPEND. */
typedef enum P2pCompareWhat
{
	P2P_COMPARE_SUMS = 1,
	P2P_COMPARE_HASHES = 2,
	P2P_COMPARE_ROWS = 3,
	P2P_COMPARE_FETCH = 4,
	P2P_COMPARE_SCHEMA = 5,
	P2P_COMPARE_ENVIRONMENT = 6,
	P2P_COMPARE_ROLE = 7,
	P2P_COMPARE_PROFILE = 8,
	P2P_COMPARE_OWN_ROLE = 9,
	P2P_COMPARE_DIGESTS = 10
} P2pCompareWhat;

/*
 * The first byte of the answer to P2P_COMPARE_SCHEMA. It says whether the answering node has the
 * same schema as the asking node. ONLY APPEND.
 */
typedef enum P2pSchemaState
{
	/* the node has not applied all of P2pCompare.covers, or commands are under way */
	P2P_SCHEMA_CHANGING = 1,
	P2P_SCHEMA_EQUAL = 2, /* its schema has the digest of the request */
	P2P_SCHEMA_LISTED = 3 /* its schema has another digest; a list of its objects follows */
} P2pSchemaState;

/* A bit beside the major version in that answer: see P2P_PROTOCOL_CONSTRAINT_NAMES. */
#define P2P_SCHEMA_HAS_NAMES 0x10000U

/* What the answer to P2P_COMPARE_FETCH says about one requested key. ONLY APPEND. */
typedef enum P2pFetched
{
	P2P_FETCHED_ROW = 1,       /* its row is sent */
	P2P_FETCHED_NOTHING = 2,   /* the request gave no row location, so no row was looked up */
	P2P_FETCHED_MOVED = 3,     /* its row is no longer at the location given in the request */
	P2P_FETCHED_DISPLACED = 4, /* its row is sent as a displaced row */
	P2P_FETCHED_LATER = 5      /* the answer is full: ask again */
} P2pFetched;

/* The number of ranges into which the rows of a table are divided, by the hashes of their keys. */
#define P2P_COMPARE_RANGES 4096

/* Sizes in bytes of the hash of a key, and of the seed of the hashes. */
#define P2P_COMPARE_KEY_SIZE 16
#define P2P_COMPARE_SEED_SIZE 16

/* Maximum number of keys in a COMPARE request. */
#define P2P_COMPARE_MAX_KEYS 10000

/* Maximum size in bytes of the answer to a COMPARE request. */
#define P2P_COMPARE_MAX_ANSWER (256 * 1024 * 1024)

/*
 * The piece of a table that one COMPARE request covers: the rows with after < key <= upto, in the
 * order of the key's index.
 */
typedef struct P2pPiece
{
	bool ordered;                       /* if false, the piece is the whole table */
	uint8_t order[P2P_SHORT_HASH_SIZE]; /* hash of the properties that decide the sort order */
	uint32_t limit;       /* SUMS: the node may end the piece after this many rows; 0: never */
	const uint8_t *after; /* encoded key before the piece; NULL = no lower bound */
	const uint8_t *upto;  /* encoded last key of the piece; NULL = no upper bound */
	uint32_t after_length;
	uint32_t upto_length;
} P2pPiece;

/* Maximum size in bytes of an encoded key that bounds a piece. */
#define P2P_COMPARE_MAX_BORDER 8192

/* A COMPARE request, with which a member compares a table with that of another member. */
typedef struct P2pCompare
{
	P2pCompareWhat what;
	uint8_t seed[P2P_COMPARE_SEED_SIZE]; /* random seed of all hashes */
	char schema[64];
	char table[64];
	P2pPiece piece;   /* its keys point into the message */
	P2pVector covers; /* the answering node's snapshot must include these transactions */
	bool has_since;
	P2pVector since; /* HASHES: list the keys changed after this vector, if has_since */
	uint8_t ranges[P2P_COMPARE_RANGES / 8]; /* HASHES: bitmap of the requested ranges */
	const uint8_t *keys;                    /* ROWS, FETCH: hashes of the nkeys requested keys */
	uint32_t nkeys;
	/*
	 * FETCH: for each key, the location of its row on the answering node, as a u64. 0 means that
	 * the asking node knows of no row.
	 */
	const uint8_t *places;
	const uint8_t *names; /* DIGESTS: the tables, for p2p_compare_name_next() */
	size_t names_length;
} P2pCompare;

/* Maximum number of tables in a request for DIGESTS, and maximum size in bytes of their names. */
#define P2P_COMPARE_MAX_TABLES 1000
#define P2P_COMPARE_MAX_NAMES (P2P_COMPARE_MAX_TABLES * 2 * 64)

/* In place of a digest: the node has not read the table. */
#define P2P_NO_DIGEST 0

/* Size in bytes of one row location in P2pCompare.places. */
#define P2P_COMPARE_PLACE_SIZE 8

/* Maximum size in bytes of an encoded COMPARE request. */
#define P2P_COMPARE_MAX_SIZE \
	(256 + 2 * P2P_COMPARE_MAX_BORDER + P2P_COMPARE_RANGES / 8 + 2 * P2P_VECTOR_MAX_SIZE + \
	 P2P_COMPARE_MAX_KEYS * (P2P_COMPARE_KEY_SIZE + P2P_COMPARE_PLACE_SIZE))

/* Write a COMPARE request, including the byte with the message kind. */
void p2p_put_compare(P2pWriter *w, const P2pCompare *compare);

/*
 * Read a COMPARE request. r must be positioned after the byte with the message kind. compare->keys
 * and compare->places then point into the message.
 */
P2pStatus p2p_get_compare(P2pReader *r, P2pCompare *compare);

/*
 * Read the next table of P2pCompare.names into table->schema and table->table. Returns false at the
 * end, or if the names are malformed.
 */
bool p2p_compare_name_next(P2pReader *names, P2pCompare *table);

/* Return a hash of the sums of all ranges, which is never P2P_NO_DIGEST. */
uint64_t p2p_compare_digest(const uint64_t sums[P2P_COMPARE_RANGES]);

/*
 * Return the number of the range to which a key belongs, below P2P_COMPARE_RANGES. `key` is the
 * hash of the key.
 */
uint32_t p2p_compare_range(const uint8_t key[P2P_COMPARE_KEY_SIZE]);

/* Set the bit for the range of a key in the bitmap `ranges`. `key` is the hash of the key. */
void p2p_ranges_add(uint8_t ranges[P2P_COMPARE_RANGES / 8],
					const uint8_t key[P2P_COMPARE_KEY_SIZE]);

/* Return whether the bitmap `ranges` contains the range of a key. `key` is the hash of the key. */
bool p2p_ranges_have(const uint8_t ranges[P2P_COMPARE_RANGES / 8],
					 const uint8_t key[P2P_COMPARE_KEY_SIZE]);

#endif /* P2P_COMPARE_H */
