/*
 * drop_owned.h
 *	  DROP OWNED beside privileges that were granted concurrently.
 */
#ifndef RP_SCHEMA_DROP_OWNED_H
#define RP_SCHEMA_DROP_OWNED_H

#include "postgres.h"

#include "catalog/objectaddress.h"

/* Revoke a role's privileges on an object as DROP OWNED by `author` does, if it may. */
void rp_drop_owned_revoke(Oid author, Oid role, const ObjectAddress *object);

/*
 * Before a command of another node: if it is DROP OWNED, hide from it the privileges that its
 * author may not revoke. If this returns true, call rp_drop_owned_unhide() afterwards.
 */
bool rp_drop_owned_hide(const Node *statement, Oid author);
void rp_drop_owned_unhide(void);

#endif /* RP_SCHEMA_DROP_OWNED_H */
