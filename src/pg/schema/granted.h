/*
 * granted.h
 *	  Lets GRANT and REVOKE of another node concern the objects that they have concerned there.
 */
#ifndef RP_SCHEMA_GRANTED_H
#define RP_SCHEMA_GRANTED_H

#include "postgres.h"

#include "schema/touched.h"

/*
 * Change the parse tree of a GRANT or REVOKE, if its names denote more objects here. `subjects` is
 * the text[] of its origin. It will not run for those in left_out (char *). Repeated names are
 * removed. Call this with the role and the settings of the command. Does nothing for other
 * statements.
 */
void rp_granted_narrow(Node *statement, Datum subjects, const List *left_out);

/*
 * Return the object or schema that one of the names in grant->objects denotes. If there is none,
 * raise an ERROR, or with missing_ok return an invalid OID.
 */
ObjectAddress rp_granted_object(const GrantStmt *grant, Node *name, bool missing_ok);

/* Return the subjects of a command, and those of the present objects in its schemas: char *. */
List *rp_granted_reach(const GrantStmt *grant, Datum subjects);

/*
 * Before a REVOKE of `role` runs, do it in the owner's name where the server could choose another
 * grantor. Call this as a superuser, after rp_touched_begin(). Does nothing for other statements.
 */
void rp_granted_revoke_as_owner(const Node *statement, const RpTouched *touched, Oid role);

#endif /* RP_SCHEMA_GRANTED_H */
