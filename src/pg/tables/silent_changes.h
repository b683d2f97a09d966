/*
 * silent_changes.h
 *	  Tables whose rows have changed on a member without an entry in a change log.
 */
#ifndef RP_TABLES_SILENT_CHANGES_H
#define RP_TABLES_SILENT_CHANGES_H

#include "postgres.h"

#include "nodes/pg_list.h"

/* The channel of the announcements. The payload is the name of a table, or empty for all. */
#define RP_SILENT_CHANGE_CHANNEL "replp2p_silent_change"

/*
 * Note that the current transaction changes rows of a table without a log entry, or leaves out a
 * logged change. InvalidOid stands for all tables. Does nothing in a group without partners.
 */
void rp_silent_change_note(Oid relid);
/* Note what another member has announced. Only apply calls this. */
void rp_silent_change_receive(const char *payload);

/* Only the feed worker calls these two, in a transaction. */

/* Write the new notes of this node to its change log. */
void rp_silent_changes_announce(void);
/* Remove the announced notes, and return their tables as OIDs. */
List *rp_silent_changes_take(void);

#endif /* RP_TABLES_SILENT_CHANGES_H */
