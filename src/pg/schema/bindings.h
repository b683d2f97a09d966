/*
 * bindings.h
 *	  Checks that the names in a command denote the same objects as on its origin.
 */
#ifndef RP_SCHEMA_BINDINGS_H
#define RP_SCHEMA_BINDINGS_H

#include "postgres.h"

#include "schema/touched.h"

/*
 * Append the binding of an object to a list, unless search_path plays no part in finding it. A
 * binding is two C strings: the catalog with the unqualified name, and the full identity.
 */
List *rp_binding_add(List *bindings, const ObjectAddress *object);

/*
 * Return the bindings of a command that has just run on its origin as a text[], or 0 if other
 * nodes have nothing to check. Call this before rp_touched_finish().
 */
Datum rp_bindings_find(const Node *statement, const char *text, const RpTouched *touched,
					   CommandId before);

/*
 * ERROR (object_not_in_prerequisite_state) if a command of another node has just found other
 * objects than it found there. `bindings` are those of the origin, and `before` is the command id
 * at its start.
 */
void rp_bindings_check(Datum bindings, const char *text, const RpTouched *touched,
					   CommandId before);

#endif /* RP_SCHEMA_BINDINGS_H */
