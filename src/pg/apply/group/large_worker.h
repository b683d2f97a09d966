/*
 * large_worker.h
 *	  What the parallel worker of a large transaction tells the apply worker.
 */
#ifndef RP_APPLY_LARGE_WORKER_H
#define RP_APPLY_LARGE_WORKER_H

#include "postgres.h"

#include "apply/group/change_set.h"

/* The name of the list in RpMailbox.files. */
#define RP_WRITTEN_NAME "written"

typedef enum RpWrittenKind
{
	RP_WRITTEN_TABLE, /* precedes the table's keys; its P2pRelation and its columns follow */
	RP_WRITTEN_ROW,
	RP_WRITTEN_DELETE,
	RP_WRITTEN_END
} RpWrittenKind;

/* An entry in the list of what a worker has written. */
typedef struct RpLargeWritten
{
	RpWrittenKind kind;
	Oid relid;
	RpKeyHash key; /* zero in a table without a key */
} RpLargeWritten;

#endif /* RP_APPLY_LARGE_WORKER_H */
