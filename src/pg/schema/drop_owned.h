/*
 * drop_owned.h
 *	  DROP OWNED and REASSIGN OWNED beside what their origin has not seen.
 */
#ifndef RP_SCHEMA_DROP_OWNED_H
#define RP_SCHEMA_DROP_OWNED_H

#include "postgres.h"

#include "catalog/objectaddress.h"

/* Revoke a role's privileges on an object as DROP OWNED by `author` does, if it may. */
void rp_drop_owned_revoke(Oid author, Oid role, const ObjectAddress *object);

/*
 * Before a command of another node: hide from DROP OWNED the privileges that its author may not
 * revoke, and from REASSIGN OWNED the objects of this server. If the command has failed before,
 * also hide the privileges on temporary objects. If this returns true, call
 * rp_drop_owned_unhide() afterwards.
 */
bool rp_drop_owned_hide(const Node *statement, Oid author, bool has_failed);
void rp_drop_owned_unhide(void);

/*
 * Return the OIDs of the roles after DROP OWNED BY or REASSIGN OWNED BY, or NIL for another
 * command. Raises an ERROR if a role does not exist.
 */
List *rp_owned_by(const Node *statement, Oid author);

#endif /* RP_SCHEMA_DROP_OWNED_H */
