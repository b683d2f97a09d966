-- The lines that pg_hba.conf probably lacks, judged by its rules: for peers, for pg_dump, and for a leader.
-- This needs no extension. $1, $2 and $3 are the user, host and sslmode of the node's dsn. $4: it is a spoke.
WITH own AS (
	SELECT current_setting('unix_socket_directories') <> '' AS by_socket, pg_get_userbyid(10)::text AS role,
		current_database()::text AS dbname
)
-- A rule that names the role is the operator's choice of addresses. Those of later nodes are not known yet.
SELECT 'peers' AS purpose, format(E'%s  %I  %I  %s  scram-sha-256\n',
	CASE WHEN $3 ~ '^(require|verify)' THEN 'hostssl' ELSE 'host' END, dbname, $1::text,
	CASE WHEN $4 THEN 'samehost' ELSE 'all' END) AS line
FROM own WHERE (
	SELECT auth_method IN ('trust', 'scram-sha-256', 'md5', 'password') OR ($1 = ANY (user_name) AND auth_method <> 'reject')
	FROM pg_hba_file_rules
	WHERE type IN ('host', CASE WHEN current_setting('ssl')::bool THEN 'hostssl' ELSE 'hostnossl' END)
		AND database && ARRAY['all', dbname] AND user_name && ARRAY['all', $1]
		AND ($1 = ANY (user_name) OR address = 'all' OR (address = 'samehost' AND $4) OR netmask = '0.0.0.0'
			OR (address = '127.0.0.1' AND $2 IN ('127.0.0.1', 'localhost')))
	LIMIT 1) IS NOT TRUE
UNION ALL
SELECT purpose, format(CASE WHEN by_socket THEN E'local  %I  %I  peer\n' ELSE E'host  %I  %I  localhost  ident\n' END,
	databases[1], role)
FROM own, LATERAL (VALUES ('pg_dump', ARRAY[dbname, 'all']), ('leader', '{replication}')) needs (purpose, databases)
WHERE (
	SELECT auth_method IN ('trust', 'peer', 'ident') FROM pg_hba_file_rules
	WHERE (type = 'local') = by_socket AND database && databases AND user_name && ARRAY['all', role]
	LIMIT 1) IS NOT TRUE
