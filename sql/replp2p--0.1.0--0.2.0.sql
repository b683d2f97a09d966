/* sql/replp2p--0.1.0--0.2.0.sql */

-- complain if script is sourced in psql, rather than via ALTER EXTENSION
\echo Use "ALTER EXTENSION replp2p UPDATE TO '0.2.0'" to load this file. \quit

-- health() gets a last column. No command can add one, and DROP FUNCTION would lose the privileges
-- that users have granted, and fail if one of their views calls the function.
UPDATE pg_catalog.pg_proc
SET proallargtypes = proallargtypes || 'pg_catalog.int4'::pg_catalog.regtype::pg_catalog.oid,
	proargmodes = proargmodes || 'o'::pg_catalog."char",
	proargnames = proargnames || 'hint_code'::pg_catalog.text
WHERE oid = 'replp2p.health()'::pg_catalog.regprocedure;
