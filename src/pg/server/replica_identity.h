/*
 * replica_identity.h
 *	  Lets the server write the whole old row of an update or delete to the WAL.
 */
#ifndef RP_SERVER_REPLICA_IDENTITY_H
#define RP_SERVER_REPLICA_IDENTITY_H

#include "postgres.h"

#include "access/xact.h"
#include "utils/relcache.h"

/* A table whose cache entry says REPLICA IDENTITY FULL. The overrides of a session form a stack. */
typedef struct RpIdentityOverride
{
	Relation rel;
	char identity; /* what the entry has said before */
	bool rebuilt;
	bool is_lost; /* the entry can have been without the override */
	struct RpIdentityOverride *next;
} RpIdentityOverride;

/* Register the relcache callback that renews the overrides. Called by _PG_init. */
void rp_identity_overrides_install(void);
/* Notice the overrides that an abort has made unreliable. Called by our subtransaction callback. */
void rp_identity_overrides_subxact_event(SubXactEvent event);

/*
 * Rebuild the entry of a table if it is invalid, as a function can have left it. Call this before
 * rp_identity_override(), because the server would drop the override when it rebuilds the entry.
 */
void rp_identity_validate(Relation rel);
/*
 * Override the identity of a table. The table must stay open, and `override` allocated, until the
 * override is removed.
 */
void rp_identity_override(RpIdentityOverride *override, Relation rel);
/* Return the last override, or NULL. */
const RpIdentityOverride *rp_identity_overrides(void);
/* Remove the overrides that are later than `last`. Call this after an ERROR, too. */
void rp_identity_overrides_remove(const RpIdentityOverride *last);

/*
 * Let the entry of a table have another REPLICA_IDENTITY_*, and return the former one. The caller
 * restores that, also after an ERROR. Unlike an override, this does not outlast a rebuild.
 */
char rp_identity_replace(Relation rel, char identity);

/*
 * Change the catalog of a locked table from USING INDEX to FULL, and leave the index marked. No
 * command can do that.
 */
void rp_identity_store_full(Oid relid);

#endif /* RP_SERVER_REPLICA_IDENTITY_H */
