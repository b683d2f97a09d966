/*
 * subject.h
 *	  Finds the object that a statement of pg_dump creates or completes.
 */
#ifndef RP_JOIN_SCHEMA_SUBJECT_H
#define RP_JOIN_SCHEMA_SUBJECT_H

#include "postgres.h"

#include "catalog/objectaddress.h"

/*
 * Return that object here. Its objectId is invalid if it does not exist. Returns false for a kind
 * of statement that is not known. Keeps no lock.
 */
bool rp_statement_subject(Node *statement, ObjectAddress *subject);
/* Return whether a relation has a constraint of this name. */
bool rp_has_constraint(Oid relation, const char *name);

#endif /* RP_JOIN_SCHEMA_SUBJECT_H */
