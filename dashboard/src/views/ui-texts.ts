/** The headings and buttons of lessons and of the presentation, in the language of the lessons. */
import type { View } from '../state/store.js';
import { language, type Language } from '../state/lessons.js';

interface UiTexts {
  readonly views: Readonly<Record<View, string>>;
  readonly previous: string;
  readonly again: string;
  readonly next: string;
  readonly leave: string;
  readonly link: string;
  readonly linkShort: string;
  readonly linkCopied: string;
  readonly rule: string;
  readonly ruleOff: string;
  readonly ruleOn: string;
  readonly present: string;
  readonly endPresentation: string;
  readonly demo: string;
  readonly endDemo: string;
  readonly newPlayground: string;
  readonly oneNode: string;
  readonly nodes: string;
  readonly raft: string;
  readonly mistakes: string;
  readonly bugs: string;
  readonly own: string;
  readonly ownHint: string;
  readonly logs: string;
  readonly now: string;
}

const TEXTS: Readonly<Record<Language, UiTexts>> = {
  en: {
    views: { cluster: 'Cluster', data: 'Data', metrics: 'Metrics', lessons: 'Lessons' },
    previous: 'previous',
    again: 'again',
    next: 'next step',
    leave: 'leave the lesson',
    link: 'link to this lesson',
    linkShort: 'link',
    linkCopied: 'the link to this lesson is copied',
    rule: 'rule',
    ruleOff: 'rule off',
    ruleOn: 'rule on',
    present: 'present',
    endPresentation: 'end presentation',
    demo: 'demo',
    endDemo: 'end demo',
    newPlayground: 'new playground:',
    oneNode: 'one node',
    nodes: 'nodes',
    raft: 'How Raft works',
    mistakes: 'Common mistakes, and why they are wrong',
    bugs: 'Planted bugs, and how the tests find them',
    own: 'Your own lessons',
    ownHint: 'A lesson is a text file. Drop it on this page to open it.',
    logs: 'Logs',
    now: 'What happens',
  },
  es: {
    views: { cluster: 'Clúster', data: 'Datos', metrics: 'Métricas', lessons: 'Lecciones' },
    previous: 'anterior',
    again: 'otra vez',
    next: 'paso siguiente',
    leave: 'salir de la lección',
    link: 'enlace a esta lección',
    linkShort: 'enlace',
    linkCopied: 'se ha copiado el enlace a esta lección',
    rule: 'regla',
    ruleOff: 'sin la regla',
    ruleOn: 'con la regla',
    present: 'presentar',
    endPresentation: 'terminar la presentación',
    demo: 'demostración',
    endDemo: 'terminar la demostración',
    newPlayground: 'nuevo simulador:',
    oneNode: 'un nodo',
    nodes: 'nodos',
    raft: 'Cómo funciona Raft',
    mistakes: 'Errores frecuentes, y por qué lo son',
    bugs: 'Fallos introducidos a propósito, y cómo los encuentran las pruebas',
    own: 'Lecciones propias',
    ownHint: 'Una lección es un archivo de texto. Suéltelo en esta página para abrirlo.',
    logs: 'Registros',
    now: 'Qué ocurre',
  },
  fr: {
    views: { cluster: 'Cluster', data: 'Données', metrics: 'Métriques', lessons: 'Leçons' },
    previous: 'précédente',
    again: 'encore',
    next: 'étape suivante',
    leave: 'quitter la leçon',
    link: 'lien vers cette leçon',
    linkShort: 'lien',
    linkCopied: 'le lien vers cette leçon est copié',
    rule: 'règle',
    ruleOff: 'sans la règle',
    ruleOn: 'avec la règle',
    present: 'présenter',
    endPresentation: 'terminer la présentation',
    demo: 'démonstration',
    endDemo: 'terminer la démonstration',
    newPlayground: 'nouveau simulateur :',
    oneNode: 'un nœud',
    nodes: 'nœuds',
    raft: 'Comment fonctionne Raft',
    mistakes: 'Erreurs fréquentes, et pourquoi elles en sont',
    bugs: 'Défauts introduits exprès, et comment les tests les trouvent',
    own: 'Vos propres leçons',
    ownHint: 'Une leçon est un fichier texte. Déposez-le sur cette page pour l’ouvrir.',
    logs: 'Journaux',
    now: 'Ce qui se passe',
  },
};

/** If a component calls it while rendering, the component updates when the language changes. */
export const uiTexts = (): UiTexts => TEXTS[language.value];
