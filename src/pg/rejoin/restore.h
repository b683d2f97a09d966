/*
 * restore.h
 *	  Lets a group begin again with the tables of one restored node.
 */
#ifndef RP_REJOIN_RESTORE_H
#define RP_REJOIN_RESTORE_H

#include "postgres.h"

/* Save what the new group needs, in the transaction in which the node leaves. */
void rp_restore_prepare(void);

/* Create the group again, after the former node is removed. Call in a transaction. */
void rp_restore_create(const char *name, const char *dsn);

#endif /* RP_REJOIN_RESTORE_H */
