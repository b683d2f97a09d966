/*
 * compat_plpgsql.h
 *	  Differences between server versions: PL/pgSQL.
 */
#ifndef RP_SERVER_COMPAT_PLPGSQL_H
#define RP_SERVER_COMPAT_PLPGSQL_H

#include "postgres.h"

#include "plpgsql.h"

/* The xmin of the pg_proc row from which a PLpgSQL_function was compiled, as an lvalue. */
#if PG_VERSION_NUM >= 180000
#define RP_PLPGSQL_XMIN(function) ((function)->cfunc.fn_xmin)
#else
#define RP_PLPGSQL_XMIN(function) ((function)->fn_xmin)
#endif

#endif /* RP_SERVER_COMPAT_PLPGSQL_H */
