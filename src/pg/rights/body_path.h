/*
 * body_path.h
 *	  The search_path with which a function of a user runs if no client has chosen one.
 */
#ifndef RP_RIGHTS_BODY_PATH_H
#define RP_RIGHTS_BODY_PATH_H

#include "postgres.h"

#include "fmgr.h"

/* Return the search_path that a function needs, or NULL. It is valid until the next call. */
const char *rp_body_path(Oid function);
/* Return whether a call of the function would now change search_path. It must not be inlined. */
bool rp_body_path_differs(Oid function);
/* Call a function, with the search_path that it needs unless a user has chosen the present one. */
Datum rp_body_path_call(FunctionCallInfo fcinfo);
/* Return whether the present search_path comes from rp_body_path_call(). */
bool rp_body_path_is_set(void);
/* ERROR if that search_path has become wrong since the call began. */
void rp_body_path_recheck(void);

#endif /* RP_RIGHTS_BODY_PATH_H */
