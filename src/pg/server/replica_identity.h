/*
 * replica_identity.h
 *	  Lets the server write the whole old row of an update or delete to the WAL.
 */
#ifndef RP_SERVER_REPLICA_IDENTITY_H
#define RP_SERVER_REPLICA_IDENTITY_H

#include "postgres.h"

#include "access/xact.h"
#include "utils/relcache.h"

/* A table whose cache entry says REPLICA IDENTITY FULL. The marks of a session form a stack. */
typedef struct RpIdentityMark
{
	Relation rel;
	char identity; /* what the entry has said before */
	bool rebuilt;
	bool is_lost; /* the entry can have been without the mark */
	struct RpIdentityMark *next;
} RpIdentityMark;

/* Register the relcache callback that renews the marks. Called by _PG_init. */
void rp_identity_marks_install(void);
/* Notice the marks that an abort has made unreliable. Called by our subtransaction callback. */
void rp_identity_marks_subxact_event(SubXactEvent event);

/*
 * Rebuild the entry of a table if it is invalid, as a function can have left it. Call this before
 * rp_identity_mark(), because the server would drop the mark when it rebuilds the entry.
 */
void rp_identity_validate(Relation rel);
/* Mark a table. It must stay open, and `mark` allocated, until the mark is removed. */
void rp_identity_mark(RpIdentityMark *mark, Relation rel);
/* Return the last mark, or NULL. */
const RpIdentityMark *rp_identity_marks(void);
/* Remove the marks that are later than `last`. Call this after an ERROR, too. */
void rp_identity_marks_remove(const RpIdentityMark *last);

/*
 * Let the entry of a table have another REPLICA_IDENTITY_*, and return the former one. The caller
 * restores that, also after an ERROR. Unlike a mark, this does not outlast a rebuild.
 */
char rp_identity_replace(Relation rel, char identity);

#endif /* RP_SERVER_REPLICA_IDENTITY_H */
