/*
 * decode_relation.h
 *	  The tables that are decoded: their columns, keys and rules.
 */
#ifndef RP_CAPTURE_DECODE_RELATION_H
#define RP_CAPTURE_DECODE_RELATION_H

#include "postgres.h"

#include "fmgr.h"
#include "utils/relcache.h"

#include "node/subjects/anchors.h"
#include "p2p_body.h"

/* How the values of a column are encoded. */
typedef enum RpColumnForm
{
	/* the 1 to 8 bytes of a by-value type, big-endian as from its send function */
	RP_FORM_FIXED,
	RP_FORM_RAW,   /* the stored bytes of a fixed-length by-reference type */
	RP_FORM_BYTES, /* the data of a varlena, which equals the result of its send function */
	RP_FORM_SEND,  /* the result of the send function */
	RP_FORM_TEXT,  /* the result of the output function, if the binary form is not portable */
} RpColumnForm;

/* How the current change sends a TOAST value that it has left unchanged. */
typedef struct RpUnchanged
{
	enum
	{
		RP_UNCHANGED_SENT,   /* like any other value; also if the value is not such a one */
		RP_UNCHANGED_ANCHOR, /* the same, and later changes may refer to it */
		RP_UNCHANGED_REFERENCE,
		RP_UNCHANGED_OMITTED
	} way;
	RpAnchorKey key;
	P2pReference anchor; /* of a new anchor, only the size */
} RpUnchanged;

/* What capture needs to encode the values of one replicated column. */
typedef struct RpDecodeColumn
{
	int attno;    /* index in the tuple descriptor, from 0 */
	bool key;     /* the column is part of the table's key */
	bool counter; /* merged as a counter, so updates and deletes also send the old value */
	Oid type;
	bool byval;
	int16 length; /* attlen */
	RpColumnForm form;
	FmgrInfo function; /* send function; output function for RP_FORM_TEXT */
	RpUnchanged unchanged;
} RpDecodeColumn;

/*
 * A cache entry that says whether and how the changes of a table are encoded. It describes the
 * table as the historic snapshot of the current change shows it.
 */
typedef struct RpDecodeRelation
{
	Oid relid;  /* hash key */
	bool valid; /* false: the entry must be built again before use */
	bool replicated;
	bool is_ours;        /* the table belongs to the extension */
	bool is_rule;        /* the table is replp2p.excluded_tables or replp2p.table_handlers */
	bool is_schema_log;  /* the table is replp2p.schema_log */
	bool keeps_no_rows;  /* the table only carries our messages, so only inserts are sent */
	bool is_sent_values; /* the table is replp2p.sent_values */
	bool has_key;
	bool full; /* old rows are complete: the table has REPLICA IDENTITY FULL, or no key */
	/*
	 * This node has no replica of the table. The WAL then has the whole old row, as it was fetched
	 * from a holder (placement/access.c).
	 */
	bool is_shell;
	bool has_counters; /* the table has counter columns; implies `full` */
	bool by_column;    /* the table has this conflict handler; implies `full` */
	bool by_statement; /* likewise, and all members know that handler */
	bool is_voidable;  /* the same for a table without a key: see P2P_COLUMN_VOIDABLE */
	uint8 protocol;    /* for which the entry was built */

	/* RpBody.number of the last body that describes the table. */
	uint64 body;
	uint32 relno; /* number of the table within the body numbered `body` */
	P2pRelation description;
	size_t description_size; /* length of the encoded description in bytes */
	int natts;
	RpDecodeColumn *columns; /* array of description.ncolumns entries */
	/* Work arrays for the new and the old row of one change. Each has natts entries. */
	Datum *new_values;
	bool *new_nulls;
	Datum *old_values;
	bool *old_nulls;
	MemoryContext memory; /* contains everything that the entry points to */
} RpDecodeRelation;

/*
 * Return the cache entry of an open relation, and build the entry if it is missing or stale. The
 * pointer is valid until the next call. Only decoding callbacks may call this.
 */
RpDecodeRelation *rp_decode_relation(Relation relation, uint8 protocol);
/*
 * Keep the entries as they are until rp_decode_relations_release(). Call this only before the
 * changes of a transaction that all see the same catalogs.
 */
void rp_decode_relations_hold(void);
/* Execute the invalidations that have arrived since rp_decode_relations_hold(), if any. */
void rp_decode_relations_release(void);
/*
 * Invalidate all cached tables if an ERROR has left an entry half built. Call this after a decoding
 * callback that may have ended with an ERROR.
 */
void rp_decode_relations_recover(void);
/*
 * Invalidate all cached tables. Call this when a change of replp2p.excluded_tables or
 * replp2p.table_handlers is decoded.
 */
void rp_decode_rules_changed(void);

#endif /* RP_CAPTURE_DECODE_RELATION_H */
