/*
 * decode_relation.h
 *	  The tables that are decoded: their columns, keys and rules.
 */
#ifndef RP_CAPTURE_DECODE_RELATION_H
#define RP_CAPTURE_DECODE_RELATION_H

#include "postgres.h"

#include "fmgr.h"
#include "utils/relcache.h"

#include "p2p_body.h"

/* How the values of a column are encoded. */
typedef enum RpColumnForm
{
	RP_FORM_FIXED, /* by value, 1 to 8 bytes: big-endian, as its send function does */
	RP_FORM_RAW,   /* by reference, fixed length: as stored */
	RP_FORM_BYTES, /* varlena: its data, as the send function returns it */
	RP_FORM_SEND,  /* the result of the send function */
	RP_FORM_TEXT   /* the result of the output function: its bytes are not portable */
} RpColumnForm;

typedef struct RpDecodeColumn
{
	int attno; /* 0-based */
	bool key;
	bool counter; /* updates and deletes also contain its old value */
	bool byval;
	int16 length; /* attlen */
	RpColumnForm form;
	FmgrInfo function;
} RpDecodeColumn;

/* A table as the historic snapshot of the current change shows it. */
typedef struct RpDecodeRelation
{
	Oid relid; /* hash key */
	bool valid;
	bool replicated;
	bool is_rule;        /* replp2p.excluded_tables or table_handlers */
	bool is_schema_log;  /* replp2p.schema_log */
	bool is_sent_values; /* replp2p.sent_values */
	bool has_key;
	bool full; /* REPLICA IDENTITY FULL: old rows are complete */
	/* no local replica; the WAL has the whole old row, as it was fetched: placement/access.c */
	bool is_shell;
	bool has_counters; /* has counter columns; implies full */

	/* RpBody.number of the last body that describes the table; relno is valid in that body */
	uint64 body;
	uint32 relno;
	P2pRelation description;
	size_t description_size;
	int natts;
	RpDecodeColumn *columns; /* description.ncolumns of them */
	/* scratch for one change, by attribute */
	Datum *new_values;
	bool *new_nulls;
	bool *new_missing; /* TOAST value that could not be read */
	Datum *old_values;
	bool *old_nulls;
	MemoryContext memory; /* contains everything that the entry points to */
} RpDecodeRelation;

/* Create the cache of tables. Call it once in a process. */
void rp_decode_relations_init(void);
/* Return the entry of an open relation, valid until the next call. For decoding callbacks only. */
RpDecodeRelation *rp_decode_relation(Relation relation);
/* Call after a decoding callback that may have ended with an ERROR: discards incomplete entries. */
void rp_decode_relation_check(void);
/* Call when a change of excluded_tables or table_handlers is decoded: invalidates all entries. */
void rp_decode_rules_changed(void);

#endif /* RP_CAPTURE_DECODE_RELATION_H */
