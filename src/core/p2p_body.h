/*
 * p2p_body.h
 *	  The body of a batch: a sequence of items. Each relation is described once.
 *
 *	body     := item*                      each item opens with one tag byte
 *	RELATION 'R' varint relno (dense from 0 in this body), text schema, text
 *	             name, text owner (a role), varint ncolumns, ncolumns * { text name, text type, u8
 *	             flags }
 *	BEGIN    'B' varint seq, i64 stamp, i64 commit_time, u64 local xid,
 *	             varint n, n * { varint index into the header's deps, varint seq }:
 *	             the components of deps that differ from the previous
 *	             transaction's (the header's deps for the first of the body)
 *	INSERT   'I' varint relno, tuple
 *	LOAD     'L' varint relno, tuple: an INSERT of a row that a schema change has computed
 *	UPSERT   'P' varint relno, tuple: an INSERT that would have updated an existing row
 *	OFFER    'O' varint relno, tuple: any other INSERT with ON CONFLICT
 *	UPDATE   'U' varint relno, u8 flags, [shape], [old tuple], tuple
 *	DELETE   'D' varint relno, tuple
 *	VALUES   'V' varint relno, tuple: the key of a row, and new values that do not change the
 *			 version of the row
 *	TRUNCATE 'T' u8 flags, varint n, n * varint relno
 *	COMMIT   'C' (absent from a part that is not final)
 *	shape    := the columns that are set, then those that are read: each (ncolumns + 7) / 8 bytes
 *	tuple    := ncolumns * { u8 kind, [block value] }
 *	reference:= varint seq, varint change, varint column, varint size: the value of kind 'r'
 *
 * Every part of a large transaction (see p2p_cursor.h) begins with the transaction's BEGIN. ONLY
 * APPEND: tags, kinds and flags are in messages and on disk.
 */
#ifndef P2P_BODY_H
#define P2P_BODY_H

#include "p2p_buf.h"
#include "p2p_vector.h"

#define P2P_NAME_SIZE 64                 /* NAMEDATALEN: 63 bytes and a zero */
#define P2P_TYPE_NAME_SIZE 200           /* size of a buffer for a qualified type name */
#define P2P_MAX_COLUMNS 1664             /* maximum number of columns of a table */
#define P2P_MAX_TRUNCATED 1024           /* maximum number of tables in one TRUNCATE item */
#define P2P_MAX_VALUE ((size_t) 1 << 30) /* maximum size of a column value in bytes */

/* The first byte of an item in the body of a batch. It says what kind of item follows. */
typedef enum P2pTag
{
	P2P_TAG_RELATION = 'R',
	P2P_TAG_BEGIN = 'B',
	P2P_TAG_INSERT = 'I',
	P2P_TAG_UPDATE = 'U',
	P2P_TAG_DELETE = 'D',
	P2P_TAG_VALUES = 'V',
	P2P_TAG_TRUNCATE = 'T',
	P2P_TAG_COMMIT = 'C'
} P2pTag;

/* The tag of LOAD. A reader returns it as P2P_TAG_INSERT, and sets P2pItem.is_loaded. */
#define P2P_LOAD_BYTE 'L'

/* What an INSERT would have done if its key had existed. A reader returns all as P2P_TAG_INSERT. */
typedef enum P2pInsertKind
{
	P2P_INSERT_FAILS = 0,
	P2P_INSERT_GIVES_WAY = 'O', /* these two are the tags of OFFER and UPSERT */
	P2P_INSERT_UPDATES = 'P'
} P2pInsertKind;

/* Flags of an UPDATE item. */
#define P2P_UPDATE_HAS_OLD 0x01
#define P2P_UPDATE_HAS_SHAPE 0x02

/* The first byte of a column value in a tuple. Binary and text values and references have data. */
typedef enum P2pValueKind
{
	P2P_VALUE_NULL = 'n',
	P2P_VALUE_BINARY = 'b',
	P2P_VALUE_TEXT = 't',
	/* unchanged TOAST value that is omitted; in an old tuple: the new tuple has the same value */
	P2P_VALUE_UNCHANGED = 'u',
	P2P_VALUE_REFERENCE = 'r', /* unchanged TOAST value that an earlier change has sent */
	P2P_VALUE_ABSENT = '-'     /* not part of this tuple, which contains only the key */
} P2pValueKind;

/* Flag in P2pColumn.flags: the column is part of the replica identity. */
#define P2P_COLUMN_KEY 0x01
/*
 * Flag of each key column: the changes follow the rule of p2p_statements.h. An update without a
 * shape then sets and reads all columns.
 */
#define P2P_COLUMN_BY_STATEMENT 0x02
/* Flag of each column of a table without a key: an update can be void (p2p_bag.h). */
#define P2P_COLUMN_VOIDABLE 0x04

/* Return the bytes of one half of a shape. Column c is the bit 1 << c % 8 of byte c / 8. */
static inline uint32_t
p2p_shape_half(uint32_t ncolumns)
{
	return (ncolumns + 7) / 8;
}

/* Flags of a TRUNCATE item. */
#define P2P_TRUNCATE_CASCADE 0x01
#define P2P_TRUNCATE_RESTART_SEQS 0x02
#define P2P_TRUNCATE_RELOAD 0x04 /* it belongs to a schema change, and LOAD items follow */

/* One column value of a tuple in the body of a batch. */
typedef struct P2pValue
{
	P2pValueKind kind;
	const uint8_t *data; /* points into the body */
	size_t length;
} P2pValue;

static inline bool
p2p_kind_has_data(uint8_t kind)
{
	return kind == P2P_VALUE_BINARY || kind == P2P_VALUE_TEXT || kind == P2P_VALUE_REFERENCE;
}

/* Return whether a tuple only says of a value that the update has left it unchanged. */
static inline bool
p2p_value_is_unchanged(const P2pValue *value)
{
	return value->kind == P2P_VALUE_UNCHANGED || value->kind == P2P_VALUE_REFERENCE;
}

/* Return whether a tuple has the value itself, which may be NULL. */
static inline bool
p2p_value_is_sent(const P2pValue *value)
{
	return value->kind != P2P_VALUE_ABSENT && !p2p_value_is_unchanged(value);
}

/* Where the change log of the same origin has a value: its anchor (p2p_hold.h). */
typedef struct P2pReference
{
	uint64_t seq;
	uint32_t change; /* in that transaction, from 1 */
	uint32_t column; /* in the new tuple of that change, from 0 */
	uint32_t size;   /* bytes of the value as the origin stores it, without compression */
} P2pReference;

#define P2P_REFERENCE_MAX_SIZE 25

/* Return the value that stands for a reference. Its data is in `bytes`. */
P2pValue p2p_reference_value(const P2pReference *reference, uint8_t bytes[P2P_REFERENCE_MAX_SIZE]);
/* Read a value of the kind P2P_VALUE_REFERENCE. Returns false if it is malformed. */
bool p2p_reference_parse(const P2pValue *value, P2pReference *reference);

/* The description of one column in a RELATION item. */
typedef struct P2pColumn
{
	char name[P2P_NAME_SIZE];
	char type[P2P_TYPE_NAME_SIZE]; /* of a domain: its base type */
	uint8_t flags;
} P2pColumn;

/* A RELATION item, which describes a table whose changes are in the body of a batch. */
typedef struct P2pRelation
{
	uint32_t relno; /* number by which the other items of this body refer to the table */
	char schema[P2P_NAME_SIZE];
	char name[P2P_NAME_SIZE];
	uint32_t ncolumns;
	P2pColumn *columns;        /* after reading, points into the memory of the P2pBodyReader */
	char owner[P2P_NAME_SIZE]; /* name of the role that owns the table */
} P2pRelation;

/* Return whether two items describe a table in the same way. Their relnos may differ. */
bool p2p_relation_equal(const P2pRelation *a, const P2pRelation *b);

/* A BEGIN item, which starts a transaction in the body of a batch. */
typedef struct P2pBegin
{
	uint64_t seq;
	P2pStamp stamp;
	P2pStamp commit_time; /* from the commit record */
	uint64_t xid;         /* 64-bit local xid at the origin */
} P2pBegin;

/*
 * The p2p_body_put functions append to the body of a batch. For a value that a reader would refuse,
 * they set w->overflow and leave w->length at most w->capacity. Examples are a text beyond its
 * limit, too many columns, or deps with different origins.
 */
void p2p_body_put_relation(P2pWriter *w, const P2pRelation *relation);

/*
 * Write the BEGIN item of a transaction. deps are the deps of this transaction. previous are the
 * deps of the previous transaction in this body, or the deps in the batch header for the first
 * transaction. Both vectors must have the same origins in the same order. So the caller starts a
 * new batch when the set of origins changes.
 */
void p2p_body_put_begin(P2pWriter *w, const P2pBegin *begin, const P2pVector *previous,
						const P2pVector *deps);

void p2p_body_put_insert(P2pWriter *w, uint32_t relno);
void p2p_body_put_load(P2pWriter *w, uint32_t relno);
void p2p_body_put_insert_of_kind(P2pWriter *w, uint32_t relno, P2pInsertKind kind);
void p2p_body_put_update(P2pWriter *w, uint32_t relno, bool has_old);
/* The same with a shape of `size` bytes. */
void p2p_body_put_shaped(P2pWriter *w, uint32_t relno, bool has_old, const uint8_t *shape,
						 size_t size);
void p2p_body_put_delete(P2pWriter *w, uint32_t relno);
void p2p_body_put_values(P2pWriter *w, uint32_t relno);

/* Write one column value of a tuple. A tuple has one value for each column of its relation. */
void p2p_body_put_value(P2pWriter *w, const P2pValue *value);

void p2p_body_put_truncate(P2pWriter *w, uint8_t flags, const uint32_t *relnos, uint32_t n);
void p2p_body_put_commit(P2pWriter *w);

/*
 * The state of reading the body of a batch. All arrays are in the memory that the caller has passed
 * to p2p_body_reader_init().
 */
typedef struct P2pBodyReader
{
	P2pReader reader;
	P2pVector deps; /* deps of the current transaction */
	/* true between BEGIN and COMMIT, and so also at the end of a part that is not final */
	bool in_transaction;
	uint64_t last_seq; /* seq of the last BEGIN; 0 before the first */
	uint32_t nrelations;
	uint16_t *ncolumns; /* number of columns of each relation, by relno */
	uint32_t max_relations;
	P2pColumn *columns;   /* columns of the last RELATION; P2P_MAX_COLUMNS entries */
	P2pValue *new_values; /* new tuple of the last change; P2P_MAX_COLUMNS entries */
	P2pValue *old_values; /* old tuple of the last change; P2P_MAX_COLUMNS entries */
	uint32_t *relnos;     /* tables of the last TRUNCATE; P2P_MAX_TRUNCATED entries */
} P2pBodyReader;

/* Maximum number of relations that one body can describe. */
#define P2P_MAX_BODY_RELATIONS 4096

/*
 * One item of a body, as p2p_body_next() returns it. The tag says which fields are valid. Tuples
 * are in the P2pBodyReader.
 */
typedef struct P2pItem
{
	P2pTag tag;
	P2pRelation relation; /* RELATION; columns are valid until the next item */
	P2pBegin begin;       /* BEGIN; deps are in reader->deps */
	uint32_t relno;       /* INSERT, UPDATE, DELETE, VALUES */
	uint32_t ncolumns;
	bool has_old;   /* are reader->old_values valid? Always true for DELETE */
	bool is_loaded; /* it was a LOAD, so it fires no trigger */
	P2pInsertKind insert_kind;
	const uint8_t *shape; /* of an UPDATE, in the body; NULL if it has none */
	uint8_t truncate_flags;
	uint32_t nrelnos; /* TRUNCATE: number of entries in reader->relnos */
} P2pItem;

/* Return the size of the memory that p2p_body_reader_init needs. */
size_t p2p_body_reader_memory(void);

/*
 * Start reading the uncompressed body of a batch. memory must have p2p_body_reader_memory() bytes,
 * aligned as by malloc. deps are the deps in the batch header.
 */
void p2p_body_reader_init(P2pBodyReader *r, void *memory, const void *body, size_t length,
						  const P2pVector *deps);

/*
 * Read the next item of a body into *item. Returns P2P_OK, P2P_END after the last item, P2P_CORRUPT
 * or P2P_TOO_LARGE.
 */
P2pStatus p2p_body_next(P2pBodyReader *r, P2pItem *item);

#endif /* P2P_BODY_H */
