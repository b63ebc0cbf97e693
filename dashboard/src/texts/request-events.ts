/** The part of events.ts that is about requests: their way through the proxy and the log. */
export const REQUEST_EVENT_TEXTS = {
  // The write path and the read path. `{key}` is empty unless users are known to be off.
  'entry-sent': [
    'entrada {index} (mandato {term}): {operation} {key} · añadida, sin confirmar · enviada a {nodes}',
    'entrée {index} (mandat {term}) : {operation} {key} · ajoutée, non validée · envoyée à {nodes}',
  ],
  'entry-unsent': [
    'entrada {index} (mandato {term}): {operation} {key} · añadida, sin confirmar · se enviará cuando un seguidor esté listo',
    'entrée {index} (mandat {term}) : {operation} {key} · ajoutée, non validée · sera envoyée quand un suiveur sera prêt',
  ],
  'entry-appended': [
    'entrada {index} (mandato {term}): {operation} {key} · añadida, sin confirmar',
    'entrée {index} (mandat {term}) : {operation} {key} · ajoutée, non validée',
  ],
  'entry-appended-late': [
    'entrada {index} (mandato {term}): {operation} {key} · añadida, ya confirmada',
    'entrée {index} (mandat {term}) : {operation} {key} · ajoutée, déjà validée',
  ],
  'entry-acknowledged': [
    'entrada {index} recibida por #{node}',
    'entrée {index} acquittée par #{node}',
  ],
  'entry-committed': [
    'entrada {index} confirmada: en el disco de {nodes} ({count} de {total})',
    'entrée {index} validée : sur le disque de {nodes} ({count} sur {total})',
  ],
  'entry-applied': ['entrada {index} confirmada y aplicada', 'entrée {index} validée et appliquée'],
  'entry-discarded': [
    'entrada {index} (mandato {term}): {operation} {key} · descartada',
    'entrée {index} (mandat {term}) : {operation} {key} · abandonnée',
  ],
  'entry-duplicate': [
    'la entrada {index} está confirmada, pero no cambia nada: repite una escritura anterior',
    'l’entrée {index} est validée, mais ne change rien : elle répète une écriture antérieure',
  ],
  'entry-without-effect': [
    'la entrada {index} está confirmada, pero no cambia nada: {code}',
    'l’entrée {index} est validée, mais ne change rien : {code}',
  ],
  'read-answered': [
    'responde {operation} {key} según la entrada {index}, comprobada como actual',
    'répond à {operation} {key} selon l’entrée {index}, confirmée comme actuelle',
  ],
  'parallel-read-answered': [
    'responde {operation} {key} según la entrada {index}; el proxy lo comprueba con el líder',
    'répond à {operation} {key} selon l’entrée {index} ; le proxy vérifie auprès du leader',
  ],
  'stale-read-answered': [
    'responde {operation} según la entrada {index}: el cliente admite una lectura atrasada',
    'répond à {operation} selon l’entrée {index} : le client accepte une lecture périmée',
  ],

  // Catching up.
  replaying: [
    'vuelve a aplicar su registro, y va por la entrada {index} de {last}; aún no puede atender',
    'rejoue son journal, et en est à l’entrée {index} sur {last} ; il ne peut pas encore servir',
  ],
  'replay-ended': [
    'ha terminado de aplicar su registro tras {seconds} s',
    'a fini de rejouer son journal après {seconds} s',
  ],
  'follower-behind': [
    'ha visto que #{node} solo tenía el registro hasta la entrada {index}: recibe {Entries}',
    'a constaté que #{node} n’avait le journal que jusqu’à l’entrée {index} : il reçoit {Entries}',
  ],
  'follower-caught-up': [
    've que #{node} se ha puesto al día, en la entrada {index}',
    'voit que #{node} a rattrapé son retard, à l’entrée {index}',
  ],
  'catching-up': [
    'no tiene las entradas desde la {first}, y las recibe de #{leader}',
    'n’a pas les entrées à partir de {first}, et les reçoit de #{leader}',
  ],
  'caught-up': [
    'se ha puesto al día: ha recibido {Entries}',
    'a rattrapé son retard : il a reçu {Entries}',
  ],

  // The proxy: health.
  'node-healthy': ['#{node} está disponible', '#{node} est disponible'],
  'node-lost': ['se ha perdido la conexión con #{node}', 'la connexion avec #{node} est perdue'],
  'node-silent': [
    '#{node} calla: su conexión está abierta, pero no llega nada',
    '#{node} est muet : sa connexion est ouverte, mais rien n’arrive',
  ],
  'node-stalled': [
    '#{node} funciona, pero deja peticiones sin responder',
    '#{node} fonctionne, mais laisse des requêtes sans réponse',
  ],
  'node-stopping': ['#{node} se está deteniendo', '#{node} s’arrête'],
  'node-stopped': ['#{node} se ha detenido', '#{node} s’est arrêté'],
  'node-behind': ['#{node} se está poniendo al día', '#{node} rattrape son retard'],
  'node-without-leader': [
    '#{node} funciona, pero no conoce ningún líder',
    '#{node} fonctionne, mais ne connaît aucun leader',
  ],
  'node-without-contact': [
    '#{node} no puede servir lecturas hasta que su líder confirme el índice',
    '#{node} ne peut pas servir de lectures tant que son leader ne confirme pas l’index',
  ],
  'node-without-quorum': [
    '#{node} cree que lidera, pero no le responde ninguna mayoría',
    '#{node} croit diriger, mais aucune majorité ne lui répond',
  ],
  'node-refused': ['otros nodos rechazan a #{node}', '#{node} est refusé par d’autres nœuds'],
  'node-problem': ['#{node} tiene un problema: {detail}', '#{node} a un problème : {detail}'],
  'reaches-no-node': [
    'no alcanza ningún nodo · los clientes pueden probar otro proxy',
    'ne joint aucun nœud · les clients peuvent essayer un autre proxy',
  ],
  'sees-no-leader': [
    'lleva sin líder más de lo que dura una elección · los clientes pueden probar otro proxy',
    'est sans leader depuis plus longtemps qu’une élection · les clients peuvent essayer un autre proxy',
  ],
  'serves-again': [
    'retira su consejo de probar otro proxy',
    'retire son conseil d’essayer un autre proxy',
  ],
  'writes-lost': [
    'el clúster ha perdido escrituras: respondió en la revisión {revision} tras confirmar la revisión {committed}, así que el proxy no sirve claves · conserva todos los directorios de datos, y consulta docs/runbooks.md#writes-lost',
    'le cluster a perdu des écritures : il a répondu à la révision {revision} après avoir validé la révision {committed}, donc le proxy ne sert plus de clés · gardez tous les répertoires de données, et consultez docs/runbooks.md#writes-lost',
  ],

  // The proxy: routes and the queue.
  'leader-known': [
    '#{leader} lidera en el mandato {term}, y recibe las escrituras',
    '#{leader} dirige au mandat {term}, et reçoit les écritures',
  ],
  'leader-unknown': [
    'no tiene líder para las escrituras · las peticiones esperarán',
    'n’a pas de leader pour les écritures · les requêtes attendront',
  ],
  'leader-unreachable': [
    'no alcanza al líder, #{leader} · intenta enviar las escrituras a través de #{node}',
    'ne joint pas le leader, #{leader} · tente d’envoyer les écritures par #{node}',
  ],
  readers: ['las lecturas van a {nodes}', 'les lectures vont à {nodes}'],
  'no-readers': ['no tiene ningún nodo para las lecturas', 'n’a aucun nœud pour les lectures'],
  holding: [
    'retiene {Requests} hasta que haya un líder',
    'retient {Requests} jusqu’à ce qu’il y ait un leader',
  ],
  released: ['libera {Requests} tras {ms} ms', 'libère {Requests} après {ms} ms'],
  'taken-back': [
    'retira {Requests} de #{node}: {Reason}',
    'reprend {Requests} à #{node} : {Reason}',
  ],
  'retry-lost': ['su conexión está cerrada', 'sa connexion est fermée'],
  'retry-silent': ['calla', 'il est muet'],
  'retry-unhealthy': ['no está disponible', 'il n’est pas disponible'],
  'retry-unanswered': ['no ha respondido a tiempo', 'il n’a pas répondu à temps'],
  'retry-deposed': [
    'ahora otro nodo recibe las escrituras',
    'un autre nœud reçoit maintenant les écritures',
  ],

  // The proxy: the result of a request.
  'request-served': [
    '{operation} {key} → #{node} ({Role}) · {ms} ms',
    '{operation} {key} → #{node} ({Role}) · {ms} ms',
  ],
  'request-slow': [
    '{operation} {key} → #{node} ({Role}) · {ms} ms, lenta',
    '{operation} {key} → #{node} ({Role}) · {ms} ms, lente',
  ],
  'request-held': [
    '{operation} {key} → #{node} ({Role}) · {ms} ms, de ellos {waitedMs} ms en la cola',
    '{operation} {key} → #{node} ({Role}) · {ms} ms, dont {waitedMs} ms dans la file',
  ],
  'request-retried': [
    '{operation} {key} → #{node} ({Role}) · {ms} ms · intento {attempts}, enviado tras {waitedMs} ms',
    '{operation} {key} → #{node} ({Role}) · {ms} ms · tentative {attempts}, envoyée après {waitedMs} ms',
  ],
  'session-ended': [
    '{operation} debe enviarse de nuevo en otra sesión',
    '{operation} doit être renvoyée dans une nouvelle session',
  ],
  'request-refused': ['{operation} rechazada: {code}', '{operation} refusée : {code}'],
  'request-not-done': [
    '{operation} ha fallado tras {ms} ms, sin cambiar nada: {code}',
    '{operation} a échoué après {ms} ms, sans rien changer : {code}',
  ],
  'request-unknown': [
    '{operation} tiene un resultado desconocido tras {ms} ms: {code}',
    '{operation} a un résultat inconnu après {ms} ms : {code}',
  ],

  // Summaries of the events that had no lines of their own.
  'summaries-begin': [
    'tiene demasiadas líneas ({topic}) · siguen solo resúmenes, hasta que el tráfico pare',
    'a trop de lignes ({topic}) · seuls des résumés suivent, jusqu’à une pause du trafic',
  ],
  'entry-summary': [
    'resumen de {seconds} s · entradas añadidas: {count} · confirmadas hasta la {index}',
    'résumé de {seconds} s · entrées ajoutées : {count} · validées jusqu’à {index}',
  ],
  'answered-summary': [
    'resumen de {seconds} s · lecturas respondidas: {count}',
    'résumé de {seconds} s · lectures servies : {count}',
  ],
  'write-summary': [
    'resumen de {seconds} s · escrituras: {count} ({counts})',
    'résumé de {seconds} s · écritures : {count} ({counts})',
  ],
  'read-summary': [
    'resumen de {seconds} s · lecturas: {count} ({counts})',
    'résumé de {seconds} s · lectures : {count} ({counts})',
  ],
  'slow-summary': [
    'resumen de {seconds} s · peticiones de más de un segundo: {count} ({counts})',
    'résumé de {seconds} s · requêtes de plus d’une seconde : {count} ({counts})',
  ],
  'refused-summary': [
    'resumen de {seconds} s · peticiones rechazadas: {count} ({counts})',
    'résumé de {seconds} s · requêtes refusées : {count} ({counts})',
  ],
  'failed-summary': [
    'resumen de {seconds} s · peticiones fallidas: {count} ({counts})',
    'résumé de {seconds} s · requêtes échouées : {count} ({counts})',
  ],
} as const;
