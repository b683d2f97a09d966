/*
 * p2p_copy.h
 *	  COPY and COPY_REPLY: the requests of a joining node to a donor, and the replies.
 *
 * The joining node names what it wants and sends no SQL. The donor answers within one transaction,
 * which lasts from the request BEGIN to the request END.
 *
 *	  COPY        u8 what, text snapshot, u32 lock_wait_ms, text schema, text table,
 *				  u64 first_block, u64 end_block, u32 since_xid, vector after, block keys
 *	  COPY_REPLY  u8 last, then bytes up to the end
 *
 * One COPY has any number of replies, and the bytes of all of them together are the answer. Only
 * the last reply has last = 1, so an answer that was truncated is noticed.
 *
 * The answer to a request for rows is
 *
 *	  u8 binary, u32 number of columns, for each column a value with its name,
 *	  then the rows as COPY TO writes them for these columns, in binary or in text format
 *
 * The answer to a request for a schema is SQL. The other answers are lists:
 *
 *	  u32 number of columns, then all values row by row
 *
 * A value is u8 is_null and a block with its text.
 *
 * SEVERAL saves round trips, and continues an answer in a new session. Its `keys` have a block for
 * each request, and the answers follow each other, each with its own last reply. Its first_block is
 * the number of bytes of the first answer that the node has already, and since_xid is their
 * CRC-32C. If there are such bytes, the first answer is
 *
 *	  u8 1, then the bytes after them		or		u8 0, if it now begins with other bytes
 */
#ifndef P2P_COPY_H
#define P2P_COPY_H

#include "p2p_message.h"

/* What a COPY request asks the donor for. ONLY APPEND. */
typedef enum P2pCopyWhat
{
	P2P_COPY_BEGIN = 1, /* start a transaction on the donor; the answer is a list */
	P2P_COPY_END = 2,   /* end the donor's transaction */
	/* The answer is the SQL of one section of pg_dump. */
	P2P_COPY_PRE_DATA = 3,
	P2P_COPY_POST_DATA = 4,
	/* The answer is a list. */
	P2P_COPY_TABLES = 5,        /* tables to copy; only the named table, if the request names one */
	P2P_COPY_SHARED_TABLES = 6, /* tables that can come from any member */
	P2P_COPY_MISSING_CHANGES = 7, /* has a row if the donor could not apply some change */
	P2P_COPY_MEMBERS = 8,
	P2P_COPY_LEFT_MEMBERS = 9,
	P2P_COPY_HANDLERS = 10,
	P2P_COPY_SEQUENCES = 11,
	P2P_COPY_SPECIAL_TABLES = 12, /* tables of replp2p that are copied as a whole */
	/* The answer has rows or keys of the table that the request names. */
	P2P_COPY_ROWS = 13,     /* rows from first_block up to, not including, end_block */
	P2P_COPY_NEW_ROWS = 14, /* rows written by since_xid or a later transaction */
	P2P_COPY_OLD_KEYS = 15, /* keys of the rows that are not in NEW_ROWS */
	/* keys changed after P2pCopy.after; a NULL row means that they are unknown */
	P2P_COPY_CHANGED_KEYS = 16,
	P2P_COPY_CHANGED_ROWS = 17, /* the rows that have the keys in CHANGED_KEYS */
	P2P_COPY_SPECIAL_ROWS = 18, /* rows of a table in SPECIAL_TABLES */
	/* The answer is a list. */
	P2P_COPY_SCHEMA_CHANGES = 19, /* the schema changes that the node has applied, in their order */
	/* tables that changed after P2pCopy.after (transfer/changed_tables.h) */
	P2P_COPY_CHANGED_TABLES = 20,
	P2P_COPY_ROLES = 21, /* commands for the roles and the database: join/schema/roles.c */
	P2P_COPY_COLUMN_ORDERS =
		22,                    /* the columns of tables that inherit: join/schema/column_order.c */
	P2P_COPY_TRANSACTION = 23, /* xid and stamp of the transaction that P2pCopy.after names */

	/* The answer has rows or keys. */
	P2P_COPY_INSERTED_KEYS = 24, /* those of CHANGED_KEYS that were inserted */
	P2P_COPY_KEYED_ROWS = 25,    /* the rows that have the keys in P2pCopy.keys */
	P2P_COPY_VIEW_ROWS = 26,     /* like ROWS, of a materialized view */
	/* The answer is a list. */
	P2P_COPY_COMPARISONS = 27, /* join/schema/operators.c */
	P2P_COPY_OWNERS = 28,      /* name and privilege level of the roles that own objects */
	/* The answer has rows. */
	P2P_COPY_APPENDED_ROWS = 29, /* inserted after P2pCopy.after: transfer/appended_rows.c */
	/* The answer is a list. */
	P2P_COPY_USER_MAPPINGS = 30,
	P2P_COPY_EXTENSION_FACTS = 31, /* join/tables/extensions.c */
	P2P_COPY_RIGHTS = 32,          /* join/schema/rights.c */
	P2P_COPY_OBJECTS = 33,         /* join/rewind/full_resync.c */
	P2P_COPY_PRIVILEGES = 34,      /* join/rewind/take_back.c */
	P2P_COPY_VOIDS = 35,           /* join/plan/base.c */
	/* Like CHANGED_KEYS, also across schema changes. The asking node has judged these:
	 * join/rewind/layouts.c. */
	P2P_COPY_LOGGED_KEYS = 36,
	P2P_COPY_SCHEMA_FACTS = 37, /* the answer is a list: join/differences/same_schema.c */
	P2P_COPY_SEVERAL = 38,
	/* Let the snapshot outlast this session. The list has its new name: transfer/keeper.c. */
	P2P_COPY_KEEP = 39,
	P2P_COPY_LOCK_AGAIN = 40, /* take the locks of TABLES in a new session; no answer */
	P2P_COPY_LAST = P2P_COPY_LOCK_AGAIN
} P2pCopyWhat;

/* Value of P2pCopy.end_block that requests all blocks up to the end of the table. */
#define P2P_COPY_TO_END UINT64_MAX

/* A COPY request to a donor. P2pCopyWhat says which fields each kind of request uses. */
typedef struct P2pCopy
{
	P2pCopyWhat what;
	char snapshot[64];     /* BEGIN: name of an exported snapshot; "" = a new one */
	uint32_t lock_wait_ms; /* BEGIN: how long the transaction may wait for a lock */
	char schema[64];
	char table[64];
	uint64_t first_block;
	uint64_t end_block;
	uint32_t since_xid;
	P2pVector after;     /* BEGIN: the vector of an exported snapshot, if it is needed */
	const uint8_t *keys; /* one block for each key; points into the message */
	size_t keys_length;
} P2pCopy;

/* Maximum of P2pCopy.keys_length. */
#define P2P_COPY_MAX_KEYS ((size_t) 256 * 1024)

/* Maximum size in bytes of an encoded COPY request. */
#define P2P_COPY_MAX_SIZE (256 + P2P_VECTOR_MAX_SIZE + P2P_COPY_MAX_KEYS)
/* The same for the `keys` of SEVERAL, which have room for any other request, and for SEVERAL. */
#define P2P_COPY_MAX_REQUESTS (P2P_COPY_MAX_SIZE + 16)
#define P2P_COPY_MAX_SEVERAL (256 + P2P_VECTOR_MAX_SIZE + P2P_COPY_MAX_REQUESTS)
void p2p_put_copy(P2pWriter *w, const P2pCopy *copy);

/* Read a COPY request. r must be positioned after the byte with the message kind. */
P2pStatus p2p_get_copy(P2pReader *r, P2pCopy *copy);

/*
 * Read the next request from the `keys` of SEVERAL. P2P_CORRUPT if it is BEGIN, END or SEVERAL.
 */
P2pStatus p2p_get_copy_of_several(P2pReader *requests, P2pCopy *copy);

/*
 * Read the start of a COPY_REPLY. r must be positioned after the byte with the message kind. *last
 * is set to whether this is the last reply to the request. The remaining bytes of r are the next
 * piece of the answer.
 */
P2pStatus p2p_get_copy_reply(P2pReader *r, bool *last);

#endif /* P2P_COPY_H */
