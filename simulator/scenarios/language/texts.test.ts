import { conclusionOf, parseTexts } from './texts.js';

const WHOLE = '# Title\n\nAbout\nit.\n\n## one: First\n\nIt happens.\n\n> It is\n> proved.\n';

describe('the texts of a scenario', () => {
  test('are a title, an introduction, and three texts for each step', () => {
    const { title, about, steps } = parseTexts('t.md', WHOLE);
    expect({ title, about }).toEqual({ title: 'Title', about: 'About it.' });
    expect(steps.get('one')).toEqual({
      title: 'First',
      happens: 'It happens.',
      proves: 'It is proved.',
    });
  });

  test('may give a step only one sentence', () => {
    const { steps } = parseTexts('t.md', '# T\nAbout.\n## one: Ada crashes.');
    expect(steps.get('one')).toEqual({ title: 'Ada crashes.', happens: '', proves: '' });
  });

  test('may have a conclusion for each run', () => {
    const text = `${WHOLE}## two: Second\nMore.\n> off: It is\n> lost.\n> on: It stays.`;
    const steps = [...parseTexts('t.md', text).steps.values()];
    expect(steps.map((step) => conclusionOf(step, true))).toEqual(['It is proved.', 'It is lost.']);
    expect(steps.map((step) => conclusionOf(step, false))).toEqual(['It is proved.', 'It stays.']);
  });

  test.each([
    [`${WHOLE}## two: Second\nMore.\n> on: It stays.`, 'and then "> on: ..." in step two'],
    ['Title', 't.md:1:1: expected a title'],
    ['# Title\n', 't.md:2:1: expected what the scenario is about'],
    ['# Title\nAbout.\n## one\n', 't.md:3:1: expected a step, once'],
    [`${WHOLE}## one: Again\n`, 'expected a step, once'],
  ])('%j is refused', (text, message) => {
    expect(() => parseTexts('t.md', text)).toThrow(message);
  });
});
